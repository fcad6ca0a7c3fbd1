/**
 * The part of a member that decides who leads and who gets the VIP. Internal API. {@link
 * Leadership} owns the leadership policy, the lease, the handovers, and the restore of the local
 * replica without a quorum. It uses the cluster, replication and health parts.
 *
 * <p>It runs on the node thread. {@code ssyncd-watch-NAME} runs the policy while that thread is
 * stalled, and each handover waits on a thread of its own.
 */
@NullMarked
package io.ssyncd.node.leadership;

import org.jspecify.annotations.NullMarked;
