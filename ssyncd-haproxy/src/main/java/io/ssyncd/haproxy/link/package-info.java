/**
 * Reads HAProxy's stick tables by joining the local HAProxy as a peer (peers protocol 2.1). This
 * package is internal. See docs/internals/design/haproxy.md for the design decisions.
 *
 * <p>{@code Observer} turns updates, reads and losses into observations. {@code Ancestry} supplies
 * the bases after a reconnect, a reload or a restart of the daemon, and {@code TransferWatch}
 * recognises late transfers. {@code EntryReconciler} passes each observation to the reconciler, and
 * {@code EntryWriter}, {@code Eraser} and {@code LossPoll} carry out the actions. {@code
 * LocalTables} lasts for one connection, and {@code MemberState} holds what must outlast it.
 *
 * <h2>Behaviour of HAProxy</h2>
 *
 * <p>This behaviour comes from HAProxy's {@code src/peers.c} and from experiments. The {@code
 * Haproxy*Test} classes check the consequences with real processes, and {@code SSYNCD_HAPROXY}
 * selects another build. {@code StickEntryCodec} documents the stored format.
 *
 * <ul>
 *   <li>The handshake does not identify the process. Every connection starts with a full read and a
 *       full write. Changes are still proposed meanwhile.
 *   <li>A new process reports nothing until its resync request is answered. After {@code partial},
 *       it transfers no entries at a reload for five seconds. ssyncd answers {@code finished} at
 *       once if the admin socket shows no other peer. Otherwise it answers {@code partial}, so that
 *       HAProxy also asks its other peers.
 *   <li>It confirms every {@code partial} after the preceding messages. That exchange is the write
 *       barrier and the liveness check. Three seconds of silence end the connection.
 *   <li>It acknowledges entries that it has dropped. Only a full read verifies a write. ssyncd
 *       avoids the acknowledgements by giving all updates the same ID.
 *   <li>It repeats unacknowledged updates of any age, without their times. Until the first read has
 *       ended, an update does not count as a new use.
 *   <li>A full read skips entries that are used meanwhile. An entry is missing only if two passes
 *       lack it.
 *   <li>It reports neither expiry, eviction nor {@code clear table}. {@code ExpirySweep} renews or
 *       deletes expiring records, and a periodic read finds the losses. The read starts early if
 *       the admin socket shows that a table has lost most of its entries.
 *   <li>During a reload's transfer, reads are incomplete. ssyncd repeats the read, and writes once
 *       the transfer has ended or has stalled for 250 ms. A late transfer overwrites that write
 *       without any report. ssyncd therefore keeps reading until the transfer ends or HAProxy stops
 *       waiting for it, and then repeats the full read and the full write. HAProxy also accepts a
 *       transfer after that, which a periodic read recognises with {@code ReplacedProcesses}.
 *   <li>There is no message for deletion. ssyncd sends {@code clear table} to the admin socket. If
 *       that fails, it writes zeros, the server {@code -} and a lifetime of 1 ms.
 *   <li>It can keep a written entry for a whole {@code expire}. ssyncd deletes an expired entry at
 *       once if it may be a ban, and otherwise at a limited rate ({@code ExpiredSessions}).
 *   <li>The last update wins, however old it is. ssyncd compares each update with its base, and
 *       corrects what the cluster has overtaken.
 *   <li>An unknown server name falls back to {@code server_id}. IDs are not replicated. {@code
 *       ServerLookup} finds the local ID for each write.
 *   <li>If its buffer is full, it assigns a dictionary slot but never sends the server's name.
 *       {@code ServerDictionary} checks the next slots of the ring against the entry's ID. An entry
 *       whose server stays unknown is not replicated until {@code UnknownServerRecovery} has
 *       obtained the name.
 *   <li>The same defect gives entries wrong names in a reload's transfer. Until the first full
 *       write after the transfer, an entry with its old ID but another name is written again.
 *   <li>It reports no new entries during a full read. The periodic check of large tables lists
 *       their keys through the admin socket instead ({@code KeyScan}). A standby keeps writing
 *       during its reads.
 *   <li>A full table evicts entries in the order in which they were added. ssyncd writes the least
 *       recently used entries first, and leaves out those that cannot fit.
 *   <li>Older releases never end a read of more tables than {@code tune.peers.max-updates-at-once}.
 *       {@code UpdateLimit} recognises that.
 *   <li>Dictionary slots above 128 and unknown key types crash 2.6 and 3.0. ssyncd uses slot 1, and
 *       repeats only HAProxy's own definitions, minus unknown data types.
 * </ul>
 */
@NullMarked
package io.ssyncd.haproxy.link;

import org.jspecify.annotations.NullMarked;
