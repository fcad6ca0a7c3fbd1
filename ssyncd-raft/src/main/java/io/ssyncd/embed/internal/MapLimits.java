package io.ssyncd.embed.internal;

/**
 * The capacity of the maps. Each batch carries its proposer's limits, so that members with
 * different settings still reach the same state.
 *
 * @param maxEntries applies to each map
 * @param maxBytes applies to all maps together; see {@link StoredEntry#footprint}
 */
public record MapLimits(int maxEntries, long maxBytes) {}
