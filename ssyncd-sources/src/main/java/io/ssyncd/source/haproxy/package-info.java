/**
 * Reads HAProxy's stick tables by joining the local HAProxy as a peer (peers protocol 2.1). This
 * package is internal. See docs/internals/design/haproxy.md for the design decisions.
 *
 * <h2>Behaviour of HAProxy</h2>
 *
 * <p>This behaviour comes from HAProxy's {@code src/peers.c} and from experiments. The {@code
 * Haproxy*Test} classes of {@code ssyncd-sinks} check the consequences with real processes, and
 * {@code SSYNCD_HAPROXY} selects another build. {@code StickEntryCodec} documents the stored
 * format.
 *
 * <ul>
 *   <li>The handshake does not identify the process. Every connection starts with a full read and a
 *       full write. The leader keeps replicating meanwhile.
 *   <li>A new process reports nothing until its resync request is answered. After {@code partial},
 *       it transfers no entries at a reload for five seconds. ssyncd answers {@code finished} at
 *       once if the admin socket shows no other peer. Otherwise it answers {@code partial}, so that
 *       HAProxy also asks its other peers.
 *   <li>It confirms every {@code partial} after the preceding messages. That exchange is the write
 *       barrier and the liveness check. Three seconds of silence end the connection.
 *   <li>It acknowledges entries that it has dropped. Only a full read verifies a write.
 *   <li>It repeats unacknowledged updates of any age, without their times. Until the first read has
 *       ended, an update does not count as a new use.
 *   <li>A full read skips entries that are used meanwhile. An entry is missing only if two passes
 *       lack it.
 *   <li>It reports neither expiry, eviction nor {@code clear table}. The leader expires records
 *       itself, and deletes those that a periodic read lacks. Its first read never deletes.
 *   <li>During a reload's transfer, reads are incomplete. ssyncd repeats the read, and writes once
 *       the transfer has ended or has stalled for 250 ms. A late transfer overwrites that write
 *       without any report. ssyncd therefore keeps reading until the transfer ends or HAProxy stops
 *       waiting for it, and then repeats the full read and the full write. HAProxy also accepts a
 *       transfer after that, which a periodic read recognises with {@code ReplacedProcesses}.
 *   <li>There is no message for deletion. ssyncd writes zeros, the server {@code -} and a lifetime
 *       of 1 ms.
 *   <li>The last update wins, however old it is. ssyncd compares with its mirror, and keeps a newer
 *       local entry.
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
 *   <li>Dictionary slots above 128 and unknown key types crash 2.6 and 3.0. ssyncd uses slot 1, and
 *       repeats only HAProxy's own definitions, minus unknown data types.
 * </ul>
 *
 * <h2>Active-active sticky entries</h2>
 *
 * <p>No member ingests. Each one, including the leader, proposes its changes through these classes:
 *
 * <ul>
 *   <li>{@code ConflictResolver}: Turns an update into a change: the new entry, and the version
 *       that it replaced (its base). Undoes a stale assignment at once.
 *   <li>{@code ChangeProposer}: Holds the change until its outcome is applied locally, and retries
 *       it with each new leader. Up to four requests are in flight, but only one for each key.
 *   <li>{@code ProposalRouter}: Carries the request to the leader, and converts its timestamps.
 *   <li>{@code ProposalQueue}: Decides each proposal when it enters a batch, so {@code
 *       cluster.commit-interval} bounds the disk syncs.
 *   <li>{@code StandbySyncScheduler}: Writes each applied entry to HAProxy, in every Raft role.
 * </ul>
 *
 * <p><b>Expiry.</b> Each member examines the records that expire within two seconds, and proposes
 * its later use if it has one. The leader proposes the deletions, which fail if a renewal came
 * first. Absence from one HAProxy deletes nothing.
 *
 * <p><b>Purges.</b> A change carries the last use of the version from which it derives. The leader
 * rejects it if that version precedes a purge or a clear, unless its complete history of deletions
 * shows that only other keys were purged. A member that knows of a purge only from a snapshot
 * erases its doubtful entries, and proposes them for the leader to decide. A member that was cut
 * off dates the purge by when it learned of it. If such a command overtakes a batch that is already
 * in flight, the leader deletes the keys again.
 *
 * <h2>Summed counters</h2>
 *
 * <ul>
 *   <li>{@code SummedTables}: Copies HAProxy's entries into the own share, refills a restarted
 *       HAProxy, and writes {@code NAME.others}.
 *   <li>{@code CounterExchange}: Sends the changed keys to each balancer every 20 ms, and all keys
 *       to one that has restarted.
 *   <li>{@code CounterStore}: Holds all shares, and finds the sums that expire or start a new
 *       period.
 *   <li>{@code CounterSum}: Adds the shares.
 * </ul>
 *
 * <p>{@code NAME.others} leaves the own share out. The local count is therefore always current, and
 * a dead daemon still leaves a limit for each balancer. Values are absolute, so nothing counts
 * twice. A new HAProxy process may or may not have inherited an entry, so the higher of its count
 * and the share wins.
 *
 * <p>A member has one request with at most 32 KiB of counters in flight to each other balancer. The
 * leader holds at most 256 requests with proposals, and the senders retry the others. At most 256
 * tables are summed.
 */
@NullMarked
package io.ssyncd.source.haproxy;

import org.jspecify.annotations.NullMarked;
