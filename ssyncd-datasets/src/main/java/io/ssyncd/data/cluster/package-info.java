/**
 * Datasets in the cluster. The log has a {@code Catalogue} of each set, which says where it is
 * live; on each balancer a {@code SetLoop} makes the disk agree with that. Nobody sends: members
 * pull, so a deposed leader overwrites nobody.
 *
 * <p>The leader may take snapshots less often than a standby's {@code every} setting specifies.
 * After two such long intervals, the standby calculates the age limit for its readiness from the
 * leader's interval.
 *
 * <p>A new leader asks the member that had the live dataset to stop using it, and then fetches a
 * final snapshot. These requests use {@code data.port}, which a daemon that is shutting down keeps
 * open after it has stopped Raft.
 *
 * <p>Before the leader offers a snapshot to a standby, it records the offer in the Raft log. The
 * log then still lists the snapshot when a slow transfer ends.
 */
@NullMarked
package io.ssyncd.data.cluster;

import org.jspecify.annotations.NullMarked;
