package io.ssyncd.source.pound;

/**
 * Counters for the replication of one farm's Pound sessions since this process started.
 *
 * <p>The {@code held...} values describe session deletions that ssyncd delays before replicating
 * them, so that it can still cancel them.
 *
 * @param told changes that the ingest queue accepted for replication
 * @param thinned last-access updates that throttling suppressed
 * @param overflows how often the ingest queue was full
 * @param expired deletions proposed for expired sessions that no Pound deleted
 * @param held deletions that are currently delayed or uncommitted
 * @param heldBound the maximum number of delayed deletions
 * @param heldOverflows deletions that exceeded that maximum
 * @param heldReturned deletions cancelled because the session reappeared
 * @param heldMassDropped deletions cancelled because the service lost all sessions or the clock
 *     stepped forward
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
