package io.ssyncd.data.cluster;

/**
 * Distinguishes periodic dataset replication from a snapshot or transfer that was explicitly
 * requested. The mode decides whether a snapshot must include the very latest writes, and whether
 * low disk space pauses the work.
 */
enum DatasetSyncUrgency {
  /**
   * The mode of periodic replication, which pauses while free space is below {@code data.min-free}.
   * A snapshot may miss the last few seconds of writes.
   */
  ROUTINE,

  /**
   * The mode for an operator's request or a leadership transfer. The snapshot includes all writes
   * so far, and is taken or pulled even if free space is below {@code data.min-free}.
   */
  FORCED
}
