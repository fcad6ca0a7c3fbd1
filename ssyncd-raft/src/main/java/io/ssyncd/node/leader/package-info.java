/**
 * Handles leadership: the promotion of a new leader, its lease, and leadership transfers. Internal
 * API. The replication part owns {@link LeaderPromotion}, and the leadership part owns {@link
 * LeadershipController}. The rules for transfers are in {@link
 * io.ssyncd.node.policy.LeadershipPolicy}.
 *
 * <h2>Start and end of leadership</h2>
 *
 * <p>Each leader starts its leadership with a log entry (OPEN). If an earlier leader's OPEN entry
 * commits late, the current leader starts again with another OPEN entry.
 *
 * <p>A leader's writes to its proxies and kernel are aborted when its term ends, and the next
 * leader compares its own proxies and kernel with the replicated state. An operator's write on a
 * follower is not aborted by a leader change, because it writes only committed records.
 *
 * <p>The leader's lease lasts one election timeout. If the leader's process was paused for longer,
 * it must confirm its leadership with a read barrier before it renews the lease.
 *
 * <h2>Promotion</h2>
 *
 * <p>During a promotion, a new leader writes the replicated records to its proxies and kernel
 * tables. Record kinds are written in the configured order, and the destinations of one kind are
 * written in parallel. A failed write is retried with a backoff from 100 ms to 2 s. If a proxy or
 * the kernel rejects only some records, the write counts as complete and raises the warning {@code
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
 * <p>This is the order of events in a promotion:
 *
 * <ul>
 *   <li>The VIP may move to the new leader as soon as its Pound has stored the missing sessions.
 *       The leader then verifies the write by reading all sessions back from Pound. The VIP moves
 *       without waiting for this verification, which takes several seconds for 500,000 sessions.
 *   <li>After {@code promotion.deadline} (10 s), the leader stops waiting for unfinished writes, so
 *       that one dead proxy does not block the other farms. It starts to replicate changes from
 *       each proxy, xt_recent table or nftables map whose write has finished. A leader with
 *       unfinished writes reports its normal state, INGESTING, but writes 50 (degraded) instead of
 *       100 to keepalived's track file.
 *   <li>With {@code http.adopt = newer}, the new leader also replicates sessions that exist only in
 *       its own Pound, or that are newer there than in the replicated state. Such sessions exist if
 *       clients reached that balancer before it became leader.
 * </ul>
 */
@NullMarked
package io.ssyncd.node.leader;

import org.jspecify.annotations.NullMarked;
