package io.ssyncd.data.cluster;

/**
 * Distinguishes periodic dataset replication from a snapshot or transfer that was explicitly
 * requested. The mode decides whether a snapshot must include the very latest writes, and whether
 * low disk space pauses the work.
 */
enum DatasetSyncMode {
  /**
   * Used for periodic replication. Replication pauses while free space is below {@code
   * data.min-free}, and a snapshot may miss the last few seconds of writes.
   */
  PERIODIC,

  /**
   * Used for an operator's request or a leadership transfer. The snapshot includes all writes so
   * far. It is taken or pulled even if free space is below {@code data.min-free}.
   */
  FORCED
}
