package io.ssyncd.data;

import java.time.Duration;
import java.util.List;

/**
 * The {@code data} section of a member's configuration.
 *
 * @param port the port for dataset transfers, on the same address as Raft
 * @param every how often the leader takes a snapshot if a dataset has changed
 * @param keep which snapshots are retained
 * @param away how long the incremental base snapshot of an unreachable member is retained
 * @param minFreePercent below this share of free space, old snapshots are deleted and no new ones
 *     are added
 * @param bytesPerSecond the rate limit for pulling all datasets together; 0 for no limit
 * @param streams the number of concurrent transfer streams for all datasets together
 */
public record DataConfig(
    int port,
    Duration every,
    Retention keep,
    Duration away,
    int minFreePercent,
    long bytesPerSecond,
    int streams,
    List<Dataset> sets) {
  /** The maximum value of {@link #streams}. */
  public static final int MOST_STREAMS = 8;

  public DataConfig {
    sets = List.copyOf(sets);
  }
}
