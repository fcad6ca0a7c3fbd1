package io.ssyncd.data;

import org.jspecify.annotations.Nullable;

/**
 * A generation is one replicated snapshot of a dataset, as recorded in the Raft log. Times are
 * milliseconds since 1970 by the clock of the member that took the snapshot.
 *
 * @param lastConfirmedCurrentMs when the leader last found that its writable dataset still equals
 *     this snapshot
 * @param totalWrittenBytes the approximate number of bytes changed by this and all earlier
 *     snapshots
 */
public record Generation(
    DatasetSnapshot snapshot, long takenMs, long lastConfirmedCurrentMs, long totalWrittenBytes) {
  public GenerationName name() {
    return snapshot.name();
  }

  /**
   * Returns whether this snapshot is newer than {@code other}, by sequence number. Returns true if
   * {@code other} is null.
   */
  public boolean isAfter(@Nullable Generation other) {
    return other == null || name().number() > other.name().number();
  }
}
