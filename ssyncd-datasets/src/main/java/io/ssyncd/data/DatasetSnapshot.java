package io.ssyncd.data;

/**
 * Identifies a ZFS or btrfs snapshot of a dataset on this disk. The snapshot is complete if this
 * record equals the {@link Generation#snapshot} in the Raft log.
 *
 * @param id the GUID or UUID of the top-level dataset's snapshot; a transfer does not change it
 * @param digest a hash of the paths and snapshot IDs of the top-level dataset and all of its
 *     children
 */
public record DatasetSnapshot(GenerationName name, String id, long digest) {}
