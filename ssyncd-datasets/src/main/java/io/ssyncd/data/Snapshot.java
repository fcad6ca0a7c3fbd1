package io.ssyncd.data;

/**
 * What a disk holds of a generation. It holds it whole if this equals {@link Generation#snapshot}.
 *
 * @param id the guid or uuid of its top part, which a transfer keeps
 * @param digest of the places and ids of all its parts
 */
public record Snapshot(GenerationName name, String id, long digest) {}
