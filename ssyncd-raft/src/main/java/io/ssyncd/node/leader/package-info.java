/**
 * Handles leadership: the promotion of a new leader, its lease, and leadership transfers. Internal
 * API. Start with {@link LeaderPromotion}.
 *
 * <h2>Start and end of leadership</h2>
 *
 * <p>Each leader starts its leadership with a log entry (OPEN). If an earlier leader's OPEN entry
 * commits late, the current leader starts again with another OPEN entry.
 *
 * <p>A leader's writes to Pound and the kernel are aborted when its term ends, and the next leader
 * compares its own Pound and kernel with the replicated state. An operator's write on a follower is
 * not aborted by a leader change, because it writes only committed records.
 *
 * <p>The leader's lease lasts one election timeout. If the leader's process was paused for longer,
 * it must confirm its leadership with a read barrier before it renews the lease.
 *
 * <h2>Promotion</h2>
 *
 * <p>During a promotion, a new leader writes the replicated records to its Pound proxies and kernel
 * tables. Record kinds are written in the configured order, and the destinations of one kind are
 * written in parallel. A failed write is retried with a backoff from 100 ms to 2 s. If Pound or the
 * kernel rejects only some records, the write counts as complete and raises the warning {@code
 * sink-partial}. Further rules:
 *
 * <ul>
 *   <li>If you start replicating a farm after the promotion, a failed write to its Pound does not
 *       change the promotion state. Otherwise a mistyped farm name in {@code ssyncdctl start http}
 *       could move the VIP.
 *   <li>A new leader writes no sessions to a farm whose replication is stopped. This does not lower
 *       its VRRP priority, because every other member would skip the farm too.
 *   <li>The leader moves on to the next record kind once it has attempted every write of the
 *       previous kind, or when {@code promotion.deadline} passes. A slow write continues in the
 *       background for up to five minutes.
 * </ul>
 *
 * <h2>After a quorum loss</h2>
 *
 * <p>A balancer that served without a quorum requests leadership when the quorum returns. It first
 * waits two election timeouts (at least 1 s), so that keepalived can resolve a duplicate VIP, and
 * then repeats its request for up to two minutes. If another member is elected meanwhile, that
 * member reports itself as not ready for at most {@code promotion.deadline}, so that the VIP stays
 * in place. A daemon that restarts forgets that it served without a quorum, and ssyncd's
 * pre-release (before 1.0.0) never makes this request.
 *
 * <p>Until its sessions are committed, such a balancer would take leadership back after a planned
 * handover. The commands {@code switch}, {@code drain} and {@code maintenance on} therefore wait up
 * to 6 s for that commit.
 *
 * <h2>While the cluster has no records</h2>
 *
 * <p>A balancer may already be serving clients before its daemon starts, and the leader of an empty
 * cluster must not take the VIP from it. A leader that has neither the VIP nor records therefore
 * reports itself as not ready until it has had contact with every balancer. If it is still waiting
 * after {@code promotion.deadline}, it writes 0 to keepalived's track file, although {@code gate =
 * strict} normally replaces 0 with -254 (FAULT). The value 0 lets keepalived take the VIP if no
 * other host holds it.
 *
 * <p>If the VIP holder's Pound is dead or sends no session events, the leader does not wait for
 * that balancer to request leadership. A balancer that receives the VIP after it has seen another
 * leader serve clients does not request leadership merely because the cluster has no records.
 */
@NullMarked
package io.ssyncd.node.leader;

import org.jspecify.annotations.NullMarked;
