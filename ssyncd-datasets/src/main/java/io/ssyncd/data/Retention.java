package io.ssyncd.data;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Keeps the newest generation of each of so many seconds, minutes, hours and days (UTC). Only
 * periods that have a generation count: neither a quiet month nor a clock that jumps empties the
 * history.
 */
public record Retention(int seconds, int minutes, int hours, int days) {
  /** How many generations a set may have. */
  public static final int MOST_GENERATIONS = 64;

  /** Which of these, oldest first, are kept. The newest always is. */
  public Set<GenerationName> select(List<Generation> all) {
    Set<GenerationName> kept = new HashSet<>();
    select(all, Math.max(1, seconds), TimeUnit.SECONDS, kept);
    select(all, minutes, TimeUnit.MINUTES, kept);
    select(all, hours, TimeUnit.HOURS, kept);
    select(all, days, TimeUnit.DAYS, kept);
    return kept;
  }

  private static void select(
      List<Generation> all, int count, TimeUnit period, Set<GenerationName> kept) {
    Set<Long> periods = new HashSet<>();
    for (int i = all.size() - 1; i >= 0 && periods.size() < count; i--) {
      if (periods.add(all.get(i).takenMs() / period.toMillis(1))) {
        kept.add(all.get(i).name());
      }
    }
  }
}
