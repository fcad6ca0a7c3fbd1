package io.ssyncd.testkit.mishap;

import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/**
 * Measures the longest service interruption, which is the longest time between two successful
 * requests to the same farm. Thread-safe.
 */
final class ServiceInterruptionTracker {
  private final Map<FarmKind, Long> lastServed = new EnumMap<>(FarmKind.class);
  private final List<FarmKind> farms;
  private long longestNanos;

  ServiceInterruptionTracker(List<FarmKind> farms) {
    this.farms = farms;
  }

  synchronized void reset() {
    for (FarmKind kind : farms) {
      lastServed.put(kind, System.nanoTime());
    }
    longestNanos = 0;
  }

  synchronized void recordClientServed(FarmKind kind) {
    long now = System.nanoTime();
    longestNanos = Math.max(longestNanos, now - lastServed.getOrDefault(kind, now));
    lastServed.put(kind, now);
  }

  /**
   * Returns the longest service interruption since {@link #reset}, including one that has not
   * ended.
   */
  synchronized Duration longestInterruption() {
    long now = System.nanoTime();
    return Duration.ofNanos(
        lastServed.values().stream().map(last -> now - last).reduce(longestNanos, Math::max));
  }
}
