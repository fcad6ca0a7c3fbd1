/**
 * Coordinates dataset replication in the cluster. The Raft log holds a {@code DatasetCatalogue} for
 * each dataset, which records where the dataset is live. On each balancer, a {@code DatasetWorker}
 * makes the disk match that record. Members only pull data, so a deposed leader cannot overwrite a
 * replica. Start with {@link DatasetClusterService}.
 *
 * <p>The leader may take snapshots less often than a standby's {@code data.every} setting
 * specifies. After two such long intervals, the standby calculates the age limit for its readiness
 * from the leader's interval.
 *
 * <p>A new leader requests the member that had the live dataset to stop using it, and then fetches
 * a snapshot. These requests use {@code data.port}, which a daemon that is shutting down keeps open
 * after it has stopped Raft.
 *
 * <p>Before the leader offers a snapshot to a standby, it records the offer in the Raft log. The
 * log then still lists the snapshot when a slow transfer ends.
 */
@NullMarked
package io.ssyncd.data.cluster;

import org.jspecify.annotations.NullMarked;
