package io.ssyncd.bench;

import java.util.Arrays;
import java.util.stream.LongStream;

/** An immutable collection of measured durations, in nanoseconds, that provides percentiles. */
final class LatencySamples {
  private static final double NANOS_PER_MS = 1e6;

  private final long[] sorted;

  LatencySamples(long[] nanos) {
    sorted = nanos.clone();
    Arrays.sort(sorted);
  }

  LatencySamples concat(LatencySamples more) {
    return new LatencySamples(
        LongStream.concat(Arrays.stream(sorted), Arrays.stream(more.sorted)).toArray());
  }

  int count() {
    return sorted.length;
  }

  /**
   * Returns the given percentile in milliseconds, or NaN if there are no samples.
   *
   * @param percent above 0 and at most 100
   */
  double percentileMs(double percent) {
    if (sorted.length == 0) {
      return Double.NaN;
    }
    int rank = (int) Math.ceil(percent / 100 * sorted.length) - 1;
    return Math.round(sorted[Math.max(0, rank)] / NANOS_PER_MS * 1000) / 1000.0;
  }
}
