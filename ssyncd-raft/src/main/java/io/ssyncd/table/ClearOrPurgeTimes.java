package io.ssyncd.table;

import io.ssyncd.session.Scope;
import io.ssyncd.table.ClearOrPurgeWatermark.ClearOrPurgeTarget;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/**
 * The time of the last clear or purge of each farm, table and map. A time never expires, because a
 * leftover in a table without expiry does not either. Not thread-safe.
 */
final class ClearOrPurgeTimes {
  static final int MAX_TIMES = 4096;

  /** A total order, so that all members choose the same time at the limit. */
  private static final Comparator<ClearOrPurgeWatermark> OLDEST_FIRST =
      Comparator.comparingLong(ClearOrPurgeWatermark::atMs)
          .thenComparingInt(time -> time.target().kindCode())
          .thenComparingInt(time -> time.target().scopeHash());

  private final Map<ClearOrPurgeTarget, ClearOrPurgeWatermark> times = new HashMap<>();

  /** How often this process has reached the limit. Not replicated. */
  long overflows;

  /**
   * At the limit, the oldest time of a table becomes a time of its whole record kind. That can keep
   * an idle client of another table from being replicated, but never revives a purged one.
   */
  void advance(ClearOrPurgeWatermark time) {
    times.merge(time.target(), time, (held, next) -> next.atMs() > held.atMs() ? next : held);
    if (times.size() > MAX_TIMES) {
      ClearOrPurgeWatermark oldest =
          times.values().stream()
              .filter(each -> each.target().scopeHash() != 0)
              .min(OLDEST_FIRST)
              .orElseThrow();
      times.remove(oldest.target());
      overflows++;
      ClearOrPurgeTarget kind = new ClearOrPurgeTarget(oldest.target().kindCode(), 0);
      advance(new ClearOrPurgeWatermark(kind, oldest.atMs()));
    }
  }

  OptionalLong lastMs(Scope scope) {
    long latest =
        times.isEmpty()
            ? -1
            : Math.max(
                atMs(ClearOrPurgeTarget.of(scope.kind(), scope)),
                atMs(ClearOrPurgeTarget.of(scope.kind(), null)));
    return latest < 0 ? OptionalLong.empty() : OptionalLong.of(latest);
  }

  private long atMs(ClearOrPurgeTarget target) {
    ClearOrPurgeWatermark time = times.get(target);
    return time == null ? -1 : time.atMs();
  }

  List<ClearOrPurgeWatermark> all() {
    return List.copyOf(times.values());
  }

  long digest() {
    long sum = 0;
    for (ClearOrPurgeWatermark time : times.values()) {
      byte[] bytes =
          ByteBuffer.allocate(12).putInt(time.target().scopeHash()).putLong(time.atMs()).array();
      sum += TableDigest.hash(time.target().kindCode(), bytes, bytes.length);
    }
    return sum;
  }
}
