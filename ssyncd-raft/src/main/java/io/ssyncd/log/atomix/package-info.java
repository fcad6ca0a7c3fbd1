/**
 * Implements the replicated log on Atomix Raft. No other package depends on Atomix. Start with
 * {@link io.ssyncd.log.atomix.AtomixLog}.
 *
 * <h2>Reading the log</h2>
 *
 * <p>Log segments are memory-mapped, and reading a segment while it is deleted crashes the process.
 * All log reads therefore run on the Raft server's thread, in slices of 256 KiB so that heartbeats
 * are not delayed.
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
 */
@NullMarked
package io.ssyncd.log.atomix;

import org.jspecify.annotations.NullMarked;
