package io.ssyncd.log.internal;

/**
 * A committed entry that was read from the log.
 *
 * @param index the entry's log index
 * @param atMs when the entry was proposed, in milliseconds since 1970 on the clock of the leader at
 *     that time
 * @param entry the encoded entry, which must not be modified
 */
public record LoggedEntry(long index, long atMs, byte[] entry) {}
