package io.ssyncd.data.cluster;

/** Selects how strictly a snapshot or a pull must capture the latest data. */
enum SyncMode {
  /** Pauses below {@code data.min-free}. A snapshot may miss the last few seconds of writes. */
  ROUTINE,

  /**
   * Serves an operator's request or a handover. It ignores {@code data.min-free} and misses no
   * writes.
   */
  FORCED
}
