/**
 * Writes replicated sessions into the local Pound. Start with {@link
 * io.ssyncd.sink.pound.PoundEndpoint}, which shares one connection between reading and writing.
 *
 * <p>A write compares the replicated state with a dump (a full listing) of Pound's sessions. It
 * sends the missing or outdated sessions that the farm's configuration allows, and verifies them
 * with a second dump. Large writes go through Pound's control socket; see {@link
 * io.ssyncd.source.pound.PoundControl}.
 *
 * <p>A follower writes continuously in the background (standby sync):
 *
 * <ul>
 *   <li>It compares only the sessions that log entries changed or that Pound dropped. If there are
 *       more than 65,536 of those, it compares all sessions.
 *   <li>A written session counts as present in Pound until a dump shows otherwise.
 *   <li>At most 32 KB of sessions are in flight, so that a member that becomes leader need not wait
 *       for Pound to process them.
 *   <li>One write updates at most 100 sessions whose timestamp advanced by less than a quarter of
 *       the TTL, because such updates would otherwise keep Pound busy. The limit is 1,000 for a
 *       newly elected leader.
 * </ul>
 *
 * <p>A Pound counts as serving clients while its host holds the VIP, and for 5 s after it reports a
 * client's activity. If the VIP holder is unknown, it also counts as serving clients for 5 s after
 * the member was leader. After writing to such a Pound, ssyncd pauses for as long as the write
 * took.
 *
 * <p>Verification and reporting follow these rules:
 *
 * <ul>
 *   <li>{@code poundctl} can verify a write in addition to the dump. It cannot replace the dump,
 *       because only a dump makes Pound resume sending session events. If {@code poundctl} fails,
 *       the dump alone verifies the write.
 *   <li>An interrupted write is followed by a dump, because session events may have been lost.
 *   <li>Reports identify a rejected session by a salted hash, because its key may be a password.
 *   <li>Reports count expired sessions, but those do not cause exit code 65 as rejected sessions
 *       do.
 * </ul>
 *
 * <p>If a Pound sends no session events, ssyncd probes it again after 5 s, with a backoff of up to
 * a minute. Each probe leaves one session in Pound, which Pound removes when it expires.
 *
 * <p>A session whose service was removed from {@code pound.cfg} stays replicated for at least a
 * day.
 *
 * <p>A member that rejects sessions as {@code renamed-service} or {@code ambiguous-service} is not
 * ready for a failover: it would lose sessions whose backend still exists, and another balancer
 * might keep them. A follower whose {@code pound.cfg} lacks a session's backend or service is also
 * not ready for a failover, unless the leader's file lacks that backend or service too.
 *
 * <p>Frequent dumps under load have crashed Pound 2.8a.15, so writes follow these rules:
 *
 * <ul>
 *   <li>If a Pound serves clients, the daemon requests one dump after each burst of writes. While
 *       writes continue, the interval between dumps doubles up to 30 s.
 *   <li>If ssyncd does not know which member holds the VIP, standbys keep forwarding to the leader
 *       the sessions that health checks create in their Pounds. Each write requires a dump, so a
 *       busy leader writes forwarded sessions to its Pound only during one 10 s window every 10
 *       minutes. A leader is busy if its Pound reports 10 or more session events per second. Set
 *       {@code promotion.vip} to avoid this delay.
 *   <li>Standby sync starts no dump when Pound is about to remove its expired sessions, because a
 *       dump at that moment can crash Pound 2.8a.15.
 *   <li>The daemon writes nothing to a Pound that sends no session events, because the daemon could
 *       unknowingly overwrite newer sessions. {@code poundctl} cannot show which sessions are
 *       newer, because it lists no timestamps.
 * </ul>
 *
 * <p>Pound lists its sessions without a lock, so a dump omits up to about one existing session for
 * each that a client creates meanwhile. After such a dump, ssyncd deletes an unexpired session only
 * if the previous dump lacked it too. Nor does it overwrite an omitted session with an older one
 * that names another backend. A new leader warns about missing sessions only if the traffic during
 * the dump cannot explain their number.
 *
 * <h2>The control socket</h2>
 *
 * <p>A write uses the control socket from 100 sessions if it comes from a new leader, a restart of
 * the leader's Pound or {@code ssyncdctl write}, and from 5,000 sessions in the background. Keys
 * longer than 127 bytes and sessions in the last 5% of their TTL use the session socket. So does
 * every write while the control socket is missing, untrusted, or has not responded for 3 s.
 *
 * <p>Pound's releases number their commands differently: "add session" in one is "disable backend"
 * in another. ssyncd therefore first tries to delete a dummy session (a canary), with a backend
 * number that does not exist. Pound rejects the neighbouring commands for such a backend. ssyncd
 * then verifies "add session" with another canary, and repeats that check after every 1,000
 * sessions.
 *
 * <p>Pound sets the last access of an added session to the current time. ssyncd compensates for
 * this:
 *
 * <ul>
 *   <li>It saves the real time in {@code pound/FARM.restored} in the data directory, and
 *       substitutes it whenever Pound reports the session. Pound's time is therefore not
 *       replicated, even after a restart of the daemon. The file contains session keys.
 *   <li>It does not count Pound's events for these sessions as client traffic.
 *   <li>Every 30 s it deletes the restored sessions whose real TTL has ended. If a deletion is two
 *       minutes overdue, it warns with {@code pound-expiry-overdue}.
 *   <li>A few seconds after {@code purge}, it deletes the restored session from Pound and its key
 *       from the file. This needs a running Pound with a working control socket. A member that was
 *       down during the purge keeps the key in this file until the session's TTL ends. Delete the
 *       file yourself after you remove a farm.
 * </ul>
 *
 * <h2>Disabled backends</h2>
 *
 * <p>A backend that an operator disabled with {@code poundctl -b} must stay disabled after a
 * failover. Pound sends no event when a backend is disabled, so the leader polls {@code poundctl}
 * every 2 s. The leader sends the other members a list of the backends whose state (enabled or
 * disabled) differs from {@code pound.cfg}. Each member stores the list on disk and applies it when
 * it writes to its Pound. A failover can lose the last 2 s of such changes.
 */
@NullMarked
package io.ssyncd.sink.pound;

import org.jspecify.annotations.NullMarked;
