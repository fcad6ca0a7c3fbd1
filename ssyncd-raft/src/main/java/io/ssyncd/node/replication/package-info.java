/**
 * The part of a member that moves records between this host and the Raft log. Internal API. {@link
 * Replication} is its interface. {@link ReplicationPart} owns the feeds, the promotion of a new
 * leader, the leader's ingest, standby sync and the forwarding of records to the leader. It uses
 * only the cluster part.
 *
 * <p>Its state is confined to the node thread. {@code ssyncd-ingest-NAME} batches, proposes and
 * forwards changes, and each feed writes to its proxy or the kernel on its own thread.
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
 *   <li>The new leader also replicates sessions that exist only in its own Pound, or that are newer
 *       there than in the replicated state. Such sessions exist if clients reached that balancer
 *       before it became leader.
 * </ul>
 */
@NullMarked
package io.ssyncd.node.replication;

import org.jspecify.annotations.NullMarked;
