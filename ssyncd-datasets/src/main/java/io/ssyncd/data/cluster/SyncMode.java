package io.ssyncd.data.cluster;

/** Selects how strictly a snapshot or a pull must capture the latest data. */
enum SyncMode {
  /**
   * The mode of periodic replication, which pauses while free space is below {@code data.min-free}.
   * A snapshot may miss the last few seconds of writes.
   */
  ROUTINE,

  /**
   * The mode for an operator's request or a leadership transfer. It ignores the free space limit
   * {@code data.min-free} and misses no writes.
   */
  FORCED
}
