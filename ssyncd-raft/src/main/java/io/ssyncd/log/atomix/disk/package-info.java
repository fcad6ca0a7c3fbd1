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
 * <p>The kernel caches a large write or a read-ahead in units of many pages, called folios. A
 * change of one byte charges the whole folio to the process. The disk also receives all of it,
 * unless the file system tracks each block and the file is not mapped. A sync took 0.14 ms after 4
 * KiB writes and 3 ms after 8 MiB writes. The pages that commits will change are therefore created
 * by 4 KiB writes, and kept away from read-ahead. Direct I/O would write no less, and an append
 * would then wait for the disk.
 *
 * <p>Syncing the {@code acknowledged} file after the log raises the median commit time from 0.79 ms
 * to 0.94 ms (300-byte entries, three members on one disk). The two syncs must not run in parallel:
 * after a power loss, {@code acknowledged} could then name entries that the log lacks.
 */
@NullMarked
package io.ssyncd.log.atomix.disk;

import org.jspecify.annotations.NullMarked;
