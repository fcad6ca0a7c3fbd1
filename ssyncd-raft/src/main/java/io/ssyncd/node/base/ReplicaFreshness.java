package io.ssyncd.node.base;

import io.ssyncd.log.LogStatus;
import io.ssyncd.node.runtime.MemberRuntime;
import java.time.Duration;

/**
 * Tracks, across restarts, when and at which log index the local replica was last known to be up to
 * date. This gives the age of the state that {@code write --last-known} writes. Thread-safe.
 */
public final class ReplicaFreshness {
  private static final Duration SAVE_INTERVAL = Duration.ofSeconds(5);

  /**
   * The interval while the index does not change. It spares an idle member's disk. After a restart,
   * the reported age can be too high by this much.
   */
  private static final Duration IDLE_SAVE_INTERVAL = Duration.ofMinutes(1);

  private final MemberRuntime runtime;
  private final DataDirectory directory;
  private volatile long upToDateAtMs;
  private volatile long index;
  private volatile long savedAtMs;
  private volatile long savedIndex;

  public ReplicaFreshness(MemberRuntime runtime, DataDirectory directory) {
    this.runtime = runtime;
    this.directory = directory;
    this.upToDateAtMs = directory.readLastUpToDateTimeMs().orElse(0);
    this.index = directory.readLastUpToDateLogIndex();
    // The timestamp was just read from disk, so mark it as already saved.
    this.savedAtMs = upToDateAtMs;
    this.savedIndex = index;
  }

  /**
   * Marks the replica as up to date if there is a quorum and all committed entries are applied.
   *
   * @param lastAppliedIndex the last log index applied to the replicated state
   */
  public void markUpToDateIfCaughtUp(LogStatus status, long lastAppliedIndex) {
    if (status.quorum() && status.appliedIndex() >= status.commitIndex()) {
      upToDateAtMs = runtime.currentTimeMillis();
      index = lastAppliedIndex;
    }
  }

  /** Saves the time and index to disk if they are due. May block on disk I/O. */
  public void saveLastUpToDateTimeIfDue() {
    long current = upToDateAtMs;
    long currentIndex = index;
    Duration interval = currentIndex == savedIndex ? IDLE_SAVE_INTERVAL : SAVE_INTERVAL;
    if (Math.abs(current - savedAtMs) >= interval.toMillis()) {
      savedAtMs = current;
      savedIndex = currentIndex;
      directory.saveLastUpToDateTime(current, currentIndex);
    }
  }

  /**
   * Returns whether the replica has never been up to date, even before a restart, which means that
   * this member is new.
   */
  public boolean wasNeverUpToDate() {
    return upToDateAtMs == 0;
  }

  /**
   * Returns the milliseconds since the replica was last up to date, or since 1970 if it never was.
   */
  public long millisSinceLastUpToDate() {
    return Math.max(0, runtime.currentTimeMillis() - upToDateAtMs);
  }

  /** Returns the applied log index when the replica was last up to date, or 0 if it never was. */
  public long lastUpToDateIndex() {
    return index;
  }
}
