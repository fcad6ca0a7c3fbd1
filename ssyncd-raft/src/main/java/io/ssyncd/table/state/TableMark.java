package io.ssyncd.table.state;

import java.util.UUID;

/**
 * The checksum of the replicated state at a mark: a log entry that asks the members to compare
 * their state ({@link io.ssyncd.log.entry.Entry.Mark}). Members with identical state have the same
 * digest for the same request.
 *
 * @param request the ID of the comparison request
 * @param index the entry's log index
 * @param digest 16 hexadecimal digits, see {@link TableDigest}
 */
public record TableMark(UUID request, long index, String digest) {}
