package io.ssyncd.data;

import java.time.Duration;
import java.util.List;

/**
 * The {@code data} section of a member's configuration.
 *
 * @param port the port for dataset transfers, on the same address as Raft
 * @param snapshotInterval how often the leader takes a snapshot if a dataset has changed
 * @param retention which snapshots are retained
 * @param absentMemberRetention how long the incremental base snapshot of an unreachable member is
 *     retained
 * @param minFreePercent below this share of free space, old snapshots are deleted and no new ones
 *     are added
 * @param bytesPerSecond the rate limit for pulling all datasets together; 0 for no limit
 * @param streams the number of concurrent transfer streams for all datasets together
 */
public record DatasetReplicationConfig(
    int port,
    Duration snapshotInterval,
    SnapshotRetention retention,
    Duration absentMemberRetention,
    int minFreePercent,
    long bytesPerSecond,
    int streams,
    List<Dataset> sets) {
  public static final int MAX_STREAMS = 8;

  /** Has no datasets, so its other values are never used. */
  public static final DatasetReplicationConfig NONE =
      new DatasetReplicationConfig(
          0, Duration.ZERO, new SnapshotRetention(0, 0, 0, 0), Duration.ZERO, 0, 0, 1, List.of());

  public DatasetReplicationConfig {
    sets = List.copyOf(sets);
  }
}
