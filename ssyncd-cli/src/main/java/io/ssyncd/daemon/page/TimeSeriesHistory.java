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
 * Stores the last {@value #STEPS} fixed-interval samples of at most {@value #MAX_SERIES} time
 * series, for the status page's charts. Thread-safe.
 */
final class TimeSeriesHistory {
  static final int STEPS = 180;
  static final int MAX_SERIES = 400;

  private static final int UNKNOWN = -1;
  private static final Comparator<Map.Entry<List<String>, Long>> TOTALS_THEN_LARGEST_FIRST =
      Comparator.comparing((Map.Entry<List<String>, Long> each) -> each.getKey().size())
          .thenComparing(Map.Entry.<List<String>, Long>comparingByValue().reversed());

  private final long stepMs;
  private final Map<List<String>, int[]> seriesByName = new HashMap<>();
  private Instant at = Instant.EPOCH;
  private long step = -1;
  private int filledSteps;
  private long omittedSeries;

  /**
   * @param step the time interval that each sample covers
   */
  TimeSeriesHistory(Duration step) {
    this.stepMs = step.toMillis();
  }

  /**
   * Records a sample of every series, replacing an earlier sample in the same interval.
   *
   * @param monotonicMs the sample time on a monotonic clock
   * @param now the wall-clock time to display
   * @param valuesBySeriesName the values by series name; negative if unknown
   */
  synchronized void recordSamples(
      long monotonicMs, Instant now, Map<List<String>, Long> valuesBySeriesName) {
    long currentStep = monotonicMs / stepMs;
    int elapsedSteps = step < 0 ? 1 : (int) Math.min(STEPS, currentStep - step);
    seriesByName.values().forEach(each -> dropOldestSamples(each, elapsedSteps));
    filledSteps = Math.min(STEPS, filledSteps + elapsedSteps);
    step = currentStep;
    at = now;
    seriesByName.forEach(
        (name, each) ->
            each[STEPS - 1] = clampToStorableRange(valuesBySeriesName.getOrDefault(name, 0L)));
    seriesByName
        .entrySet()
        .removeIf(
            each ->
                !valuesBySeriesName.containsKey(each.getKey())
                    && hasNoPositiveValue(each.getValue()));
    valuesBySeriesName.entrySet().stream()
        .filter(each -> !seriesByName.containsKey(each.getKey()))
        .sorted(TOTALS_THEN_LARGEST_FIRST)
        .limit(MAX_SERIES - seriesByName.size())
        .forEach(each -> seriesByName.put(each.getKey(), newSeriesEndingWith(each.getValue())));
    omittedSeries =
        valuesBySeriesName.keySet().stream()
            .filter(name -> !seriesByName.containsKey(name))
            .count();
  }

  private static boolean hasNoPositiveValue(int[] values) {
    return Arrays.stream(values).allMatch(value -> value <= 0);
  }

  private static void dropOldestSamples(int[] values, int steps) {
    System.arraycopy(values, steps, values, 0, STEPS - steps);
    Arrays.fill(values, STEPS - steps, STEPS, UNKNOWN);
  }

  /**
   * Creates the samples for a series that has just appeared. The newest sample is {@code value}.
   * Older samples are 0 back to the start of recording, and {@link #UNKNOWN} before that.
   */
  private int[] newSeriesEndingWith(long value) {
    int[] values = new int[STEPS];
    Arrays.fill(values, 0, STEPS - filledSteps, UNKNOWN);
    values[STEPS - 1] = clampToStorableRange(value);
    return values;
  }

  private static int clampToStorableRange(long value) {
    return (int) Math.max(UNKNOWN, Math.min(Integer.MAX_VALUE, value));
  }

  /**
   * Returns every series from oldest to newest sample, with null for unknown values. Also reports
   * how many series were omitted because of the limit.
   */
  synchronized ObjectNode toJson() {
    ObjectNode document = JsonNodeFactory.instance.objectNode();
    document.put("at", at.toString()).put("stepMs", stepMs).put("steps", STEPS);
    document.put("more", omittedSeries);
    ArrayNode series = document.putArray("series");
    seriesByName.forEach(
        (name, each) -> {
          ObjectNode one = series.addObject();
          name.forEach(one.putArray("path")::add);
          ArrayNode values = one.putArray("values");
          for (int i = STEPS - filledSteps; i < STEPS; i++) {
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
