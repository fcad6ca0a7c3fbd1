/**
 * Implements the replicated log on Atomix Raft. No other package depends on Atomix. Start with
 * {@link io.ssyncd.log.atomix.AtomixLog}.
 *
 * <h2>Reading the log</h2>
 *
 * <p>All log reads run on the Raft server's thread, in slices of 256 KiB so that heartbeats are not
 * delayed.
 *
 * <h2>When to replace Atomix</h2>
 *
 * <p>The project should switch from Atomix to Ratis in any of these cases:
 *
 * <ul>
 *   <li>If a bug in election, log matching or commit cannot be worked around.
 *   <li>If a vulnerable dependency of Atomix cannot be overridden, or Atomix does not run on a
 *       required JDK.
 *   <li>If a cluster needs more than seven members, or outgrows 32 MB log segments.
 *   <li>If Ratis becomes at least half as fast as Atomix.
 * </ul>
 *
 * <h2>Elections</h2>
 *
 * <p>A follower rejects a pre-vote if it recently had contact with the leader. This rule does not
 * apply to real vote requests, because the successor in a handover requests votes while the leader
 * is still alive.
 *
 * <h2>Membership</h2>
 *
 * <ul>
 *   <li>A membership change takes effect as soon as it is appended to the log. Followers undo the
 *       change if a new leader's log lacks it.
 *   <li>{@link io.ssyncd.log.atomix.formation} describes how members with empty logs form or join a
 *       cluster.
 * </ul>
 *
 * <p>The leader changes Atomix's member list one step at a time until it matches ssyncd's list. A
 * new leader resumes an unfinished change. A new member becomes a voter only when its log has
 * nearly caught up.
 *
 * <p>A member that was removed while it was down never applies its removal. It refuses local reads
 * once so many peers reject it that they cannot all be outdated; see {@code LocalMembership}.
 *
 * <h2>Timers</h2>
 *
 * <p>When the leader's heartbeats stop, the other balancers request pre-votes in the order of their
 * names. The first does so after one election timeout, and each further balancer a third of a
 * timeout later. A witness is not part of this order. If no attempt succeeds, Atomix's random timer
 * of one to two election timeouts starts the election.
 *
 * <p>A follower rejects a pre-vote if it had contact with the leader within the election timeout
 * minus one heartbeat (400 ms by default). One member that misses heartbeats therefore cannot start
 * an election while the others still receive them. A leader that has had no response from a quorum
 * for 3 s steps down, because followers that still receive its heartbeats would reject every
 * pre-vote.
 *
 * <p>Replicated maps do not use {@code cluster.commit-interval}, and can commit about a thousand
 * times a second. While small commits follow each other within 5 ms, a follower that the quorum
 * does not need receives them in batches, up to 10 ms late.
 */
@NullMarked
package io.ssyncd.log.atomix;

import org.jspecify.annotations.NullMarked;
