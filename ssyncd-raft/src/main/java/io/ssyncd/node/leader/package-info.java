/**
 * The part of a member that assigns leadership and the VIP. Internal API. {@link Leadership} is its
 * interface. {@link LeadershipPart} owns the leadership policy, the lease, the handovers, and the
 * restore of the local replica without a quorum. It uses the cluster, replication, health and admin
 * parts.
 *
 * <p>It runs on the node thread. {@code ssyncd-watch-NAME} runs the policy while that thread is
 * stalled, and each handover waits on a thread of its own.
 *
 * <p>The rules for transfers are in {@link io.ssyncd.node.policy.LeadershipPolicy}.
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
 */
@NullMarked
package io.ssyncd.node.leader;

import org.jspecify.annotations.NullMarked;
