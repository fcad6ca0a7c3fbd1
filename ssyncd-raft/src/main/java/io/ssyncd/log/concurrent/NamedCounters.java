package io.ssyncd.log.concurrent;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.atomic.LongAdder;

/** A fixed set of counters, which a subclass declares as fields. Thread-safe once constructed. */
public abstract class NamedCounters {
  private final Map<String, LongAdder> byName = new LinkedHashMap<>();

  protected final LongAdder counter(String metricName) {
    return byName.computeIfAbsent(metricName, unused -> new LongAdder());
  }

  /** Returns the current values by metric name, in the order of their declarations. */
  public final Map<String, Long> snapshot() {
    Map<String, Long> counts = new LinkedHashMap<>();
    byName.forEach((name, counter) -> counts.put(name, counter.sum()));
    return counts;
  }
}
