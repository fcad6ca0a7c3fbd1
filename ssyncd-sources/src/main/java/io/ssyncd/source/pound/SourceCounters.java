package io.ssyncd.source.pound;

/**
 * Counters for the replication of one farm's Pound sessions since the daemon started.
 *
 * <p>ssyncd delays the replication of some session deletions, so that it can still cancel them. The
 * components whose names start with "held" describe these deletions.
 *
 * @param thinned the number of last-access updates that throttling suppressed
 * @param overflows how often the ingest queue was full
 * @param expired the number of deletions proposed for expired sessions that no Pound deleted
 * @param held the number of deletions that are currently delayed or uncommitted
 * @param heldReturned the number of deletions cancelled because the session reappeared
 * @param heldMassDropped the number of deletions cancelled because the service lost all sessions or
 *     the clock stepped forward
 */
public record SourceCounters(
    long thinned,
    long overflows,
    long expired,
    long held,
    long heldReturned,
    long heldMassDropped) {}
