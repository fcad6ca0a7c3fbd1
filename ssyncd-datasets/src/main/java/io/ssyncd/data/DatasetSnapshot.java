package io.ssyncd.data;

/**
 * Identifies the local file system snapshot of one generation of a dataset. The generation is
 * complete on this disk if this value equals the {@link Generation#snapshot} that the Raft log
 * records.
 *
 * @param id the GUID or UUID of the top dataset's snapshot, which a transfer preserves
 * @param digest a hash of the paths and snapshot IDs of the top dataset and all of its children
 */
public record DatasetSnapshot(GenerationName name, String id, long digest) {}
