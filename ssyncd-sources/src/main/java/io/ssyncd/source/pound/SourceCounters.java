package io.ssyncd.source.pound;

/**
 * Counters for the replication of one farm's Pound sessions since this process started. Some
 * session deletions are delayed before they are replicated, so that they can still be cancelled.
 *
 * @param told the number of session changes that were accepted into the replication (ingest) queue
 * @param thinned the number of last-access updates that throttling suppressed
 * @param overflows how often the ingest queue was full
 * @param expired the number of deletions proposed for expired sessions that no Pound deleted
 * @param held the current number of delayed or uncommitted deletions
 * @param heldBound the limit on the number of delayed deletions
 * @param heldOverflows the number of deletions that exceeded that limit
 * @param heldReturned the number of delayed deletions cancelled because the session reappeared
 * @param heldMassDropped the number of delayed deletions cancelled because the service lost all
 *     sessions or the clock stepped forward
 */
public record SourceCounters(
    long told,
    long thinned,
    long overflows,
    long expired,
    long held,
    long heldBound,
    long heldOverflows,
    long heldReturned,
    long heldMassDropped) {}
