/**
 * Writes replicated sessions into the local Pound. A write compares the replicated state with a
 * dump of Pound's sessions, sends the missing or outdated sessions that the farm's configuration
 * allows, and verifies them with a second dump. Start with {@link
 * io.ssyncd.sink.pound.PoundEndpoint}, which shares one connection between reading and writing.
 *
 * <p>Standby sync compares only the sessions that log entries changed or that Pound dropped, up to
 * 65,536; beyond that it compares all sessions. A written session counts as present until a dump
 * shows otherwise. At most 32 KB are in flight, so that a promotion does not wait for them. One
 * write refreshes at most 100 sessions (1,000 in a promotion) whose time moved by less than a
 * quarter of the TTL, because refreshes would otherwise keep Pound busy.
 *
 * <p>A Pound counts as having traffic while the host holds the VIP and for 5 s after a client
 * event. If the VIP holder is unknown, it also counts for 5 s after the member was leader. Such a
 * Pound gets a pause as long as each write. With {@code http.adopt = never}, standby sync does not
 * write to it.
 *
 * <p>A rejected session is reported by a salted hash, because its key may be a password. A listing
 * from {@code poundctl} supplements the verifying dump but cannot replace it, because only a dump
 * makes Pound resume its session events.
 *
 * <p>A Pound that sends no session events is probed again after 5 s, with a backoff of up to a
 * minute. Each probe leaves a session that Pound's expiry sweep removes. An interrupted write is
 * followed by a dump, because client events may have been lost. If {@code poundctl} fails, the dump
 * alone verifies the write. An expired session is counted but is not a refusal, so it does not
 * cause exit code 65.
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
