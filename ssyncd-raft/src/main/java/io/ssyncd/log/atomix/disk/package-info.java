/**
 * Stores the log segments, the term, votes and acknowledgements, and verifies the Raft log at
 * startup. Start with {@link io.ssyncd.log.atomix.disk.RaftLogVerifier}. The files have Atomix's
 * formats, but this package does not depend on Atomix.
 *
 * <p>The files {@code votes} and {@code acknowledged} each have two checksummed slots that are
 * written alternately. A vote is written to both slots. The acknowledged index is lowered and
 * synced before the log is truncated. Atomix's {@code ssyncd.conf} has no checksum, so the file
 * {@code configuration} takes precedence at startup.
 *
 * <p>The space after the end of the log is zeroed in 4 KiB writes. The kernel caches a larger write
 * as one unit, and flushes the entire unit when any part of it changes. A later sync takes 0.14 ms
 * after 4 KiB writes and 3 ms after 8 MiB writes. Read-ahead also creates large cache units, so a
 * segment is scanned backwards at startup.
 *
 * <p>Syncing the {@code acknowledged} file after the log raises the median commit time from 0.79 ms
 * to 0.94 ms (300-byte entries, three members on one disk). The two syncs must not run in parallel:
 * after a power loss, {@code acknowledged} could then name entries that the log lacks.
 */
@NullMarked
package io.ssyncd.log.atomix.disk;

import org.jspecify.annotations.NullMarked;
