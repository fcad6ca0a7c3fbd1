package io.ssyncd.data;

/**
 * Identifies a ZFS or btrfs snapshot of a dataset on this disk.
 *
 * <p>The Raft log stores the same record in {@link Generation#snapshot}. If the two are equal, this
 * disk has the complete snapshot, including all child datasets.
 *
 * @param id the GUID or UUID of the top-level dataset's snapshot; a transfer does not change it
 * @param digest a hash of the paths and snapshot IDs of the top-level dataset and all of its
 *     children
 */
public record DatasetSnapshot(GenerationName name, String id, long digest) {}
