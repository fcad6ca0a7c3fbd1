package io.ssyncd.daemon.page;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Stores the last {@value #STEPS} fixed-interval samples of at most {@value #MOST} time series, for
 * the status page's charts. Thread-safe.
 */
final class History {
  static final int STEPS = 180;
  static final int MOST = 400;

  private static final int UNKNOWN = -1;
  private static final Comparator<Map.Entry<List<String>, Long>> WHOLE_AND_LARGE_FIRST =
      Comparator.comparing((Map.Entry<List<String>, Long> each) -> each.getKey().size())
          .thenComparing(Map.Entry.<List<String>, Long>comparingByValue().reversed());

  private final long stepMs;
  private final Map<List<String>, int[]> figures = new HashMap<>();
  private Instant at = Instant.EPOCH;
  private long step = -1;
  private int known;
  private long more;

  /**
   * @param step the time interval that each sample covers
   */
  History(Duration step) {
    this.stepMs = step.toMillis();
  }

  /**
   * Records a sample of every series, replacing an earlier sample in the same interval.
   *
   * @param sinceMs the sample time on a monotonic clock
   * @param now the wall-clock time to display
   * @param values the values by series name; negative if unknown
   */
  synchronized void add(long sinceMs, Instant now, Map<List<String>, Long> values) {
    long begun = sinceMs / stepMs;
    int passed = step < 0 ? 1 : (int) Math.min(STEPS, begun - step);
    figures.values().forEach(each -> move(each, passed));
    known = Math.min(STEPS, known + passed);
    step = begun;
    at = now;
    figures.forEach((name, each) -> each[STEPS - 1] = bounded(values.getOrDefault(name, 0L)));
    figures
        .entrySet()
        .removeIf(each -> !values.containsKey(each.getKey()) && isNothing(each.getValue()));
    values.entrySet().stream()
        .filter(each -> !figures.containsKey(each.getKey()))
        .sorted(WHOLE_AND_LARGE_FIRST)
        .limit(MOST - figures.size())
        .forEach(each -> figures.put(each.getKey(), begin(each.getValue())));
    more = values.keySet().stream().filter(name -> !figures.containsKey(name)).count();
  }

  private static boolean isNothing(int[] values) {
    return Arrays.stream(values).allMatch(value -> value <= 0);
  }

  private static void move(int[] values, int steps) {
    System.arraycopy(values, steps, values, 0, STEPS - steps);
    Arrays.fill(values, STEPS - steps, STEPS, UNKNOWN);
  }

  /**
   * Creates a series with the given latest value. The series is 0 for the earlier intervals since
   * recording began.
   */
  private int[] begin(long value) {
    int[] values = new int[STEPS];
    Arrays.fill(values, 0, STEPS - known, UNKNOWN);
    values[STEPS - 1] = bounded(value);
    return values;
  }

  private static int bounded(long value) {
    return (int) Math.max(UNKNOWN, Math.min(Integer.MAX_VALUE, value));
  }

  /**
   * Returns every series from oldest to newest sample, with null for unknown values. Also reports
   * how many series were omitted because of the limit.
   */
  synchronized ObjectNode json() {
    ObjectNode document = JsonNodeFactory.instance.objectNode();
    document.put("at", at.toString()).put("stepMs", stepMs).put("steps", STEPS);
    document.put("more", more);
    ArrayNode series = document.putArray("series");
    figures.forEach(
        (name, each) -> {
          ObjectNode one = series.addObject();
          name.forEach(one.putArray("path")::add);
          ArrayNode values = one.putArray("values");
          for (int i = STEPS - known; i < STEPS; i++) {
            if (each[i] < 0) {
              values.addNull();
            } else {
              values.add(each[i]);
            }
          }
        });
    return document;
  }
}
