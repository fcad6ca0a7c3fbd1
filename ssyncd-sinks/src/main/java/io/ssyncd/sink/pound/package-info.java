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
 * took. With {@code http.adopt = never}, standby sync does not write to such a Pound.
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
 */
@NullMarked
package io.ssyncd.sink.pound;

import org.jspecify.annotations.NullMarked;
