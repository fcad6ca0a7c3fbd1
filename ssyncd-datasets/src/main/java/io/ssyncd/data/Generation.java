package io.ssyncd.data;

import org.jspecify.annotations.Nullable;

/**
 * A snapshot of a dataset, as recorded in the Raft log. Times are milliseconds since 1970 by the
 * clock of the member that took the snapshot.
 *
 * @param lastConfirmedCurrentMs when the live dataset was last confirmed to equal this snapshot
 * @param totalWrittenBytes the approximate number of bytes changed by this and all earlier
 *     generations
 */
public record Generation(
    DatasetSnapshot snapshot, long takenMs, long lastConfirmedCurrentMs, long totalWrittenBytes) {
  public GenerationName name() {
    return snapshot.name();
  }

  /**
   * Returns whether this generation has a higher number than {@code other}, or {@code other} is
   * null.
   */
  public boolean isAfter(@Nullable Generation other) {
    return other == null || name().number() > other.name().number();
  }
}
