package io.ssyncd.source.pound;

/**
 * Counters for the ingest of one farm's Pound sessions since this process started.
 *
 * @param told the changes that the ingest queue accepted
 * @param thinned the last-access updates that throttling suppressed
 * @param overflows how often the ingest queue was full
 * @param expired the deletions proposed for expired sessions that no Pound deleted
 * @param held the current number of delayed or uncommitted deletions
 * @param heldBound the maximum number of delayed deletions
 * @param heldOverflows the deletions that exceeded that maximum
 * @param heldReturned the delayed deletions cancelled because their session reappeared
 * @param heldMassDropped the delayed deletions cancelled because their service lost all sessions or
 *     the clock stepped forward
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
