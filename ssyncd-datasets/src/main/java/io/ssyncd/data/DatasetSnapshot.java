package io.ssyncd.data;

/**
 * The local file system snapshot of a generation. The generation is complete on this disk if this
 * value equals {@link Generation#snapshot}.
 *
 * @param id the GUID or UUID of the top dataset's snapshot, which a transfer preserves
 * @param digest a hash of the paths and snapshot IDs of the top dataset and all of its children
 */
public record DatasetSnapshot(GenerationName name, String id, long digest) {}
