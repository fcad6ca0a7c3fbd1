package io.ssyncd.data;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Sets how many per-second, per-minute, hourly and daily (UTC) snapshots are kept. For example,
 * {@code hours = 24} keeps the newest snapshot of each of the last 24 hours.
 *
 * <p>Periods without a snapshot do not count, so an idle month or a clock jump does not delete the
 * history.
 */
public record SnapshotRetention(int seconds, int minutes, int hours, int days) {
  /** The maximum number of replicated snapshots that are retained for one dataset. */
  public static final int MAX_GENERATIONS = 64;

  /**
   * Returns the names of the snapshots that this policy keeps. The newest snapshot is always kept.
   *
   * @param all the existing snapshots, oldest first
   */
  public Set<GenerationName> selectSnapshotsToKeep(List<Generation> all) {
    Set<GenerationName> retained = new HashSet<>();
    retainNewestOfEachPeriod(all, Math.max(1, seconds), TimeUnit.SECONDS, retained);
    retainNewestOfEachPeriod(all, minutes, TimeUnit.MINUTES, retained);
    retainNewestOfEachPeriod(all, hours, TimeUnit.HOURS, retained);
    retainNewestOfEachPeriod(all, days, TimeUnit.DAYS, retained);
    return retained;
  }

  private static void retainNewestOfEachPeriod(
      List<Generation> all, int count, TimeUnit period, Set<GenerationName> retained) {
    Set<Long> periods = new HashSet<>();
    for (int i = all.size() - 1; i >= 0 && periods.size() < count; i--) {
      if (periods.add(all.get(i).takenMs() / period.toMillis(1))) {
        retained.add(all.get(i).name());
      }
    }
  }
}
