package io.ssyncd.source.recent;

import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalLong;

/**
 * Determines the length of a jiffy in nanoseconds from counter readings, rounded to a tick rate
 * that Linux supports.
 */
final class JiffyLengthEstimator {
  /** The tick rates that Linux supports, in ticks per second (kernel/Kconfig.hz). */
  static final int[] HZ = {100, 250, 300, 1000};

  /**
   * The minimum time between two readings of the jiffies counter. It is long enough to tell the
   * closest tick rates apart: in this time, 250 Hz and 300 Hz differ by 15 ticks.
   */
  static final long MIN_SAMPLE_GAP_NANOS = 300_000_000;

  /**
   * The uptime at which the jiffies counter reaches 2^32, where a 32-bit counter wraps around. The
   * kernel chooses the counter's initial value accordingly (INITIAL_JIFFIES in linux/jiffies.h).
   */
  private static final double WRAP_SECONDS = 300;

  /**
   * The minimum distance between the uptime and {@link #WRAP_SECONDS} for estimating the tick rate.
   * The estimate is {@code (jiffies - 2^32) / (uptime - WRAP_SECONDS)}. The divisor can be off by
   * 0.25 s, so a small divisor gives an inaccurate result.
   */
  private static final double NEAR_WRAP_SECONDS = 30;

  private static final double TOLERANCE = 0.02;

  private JiffyLengthEstimator() {}

  /**
   * Estimates the tick length from one reading of the jiffies counter and the uptime. Returns empty
   * in these cases:
   *
   * <ul>
   *   <li>The kernel is 32-bit.
   *   <li>The uptime is too close to {@link #WRAP_SECONDS} for an accurate estimate.
   *   <li>The result matches no known tick rate.
   * </ul>
   */
  static OptionalLong estimateTickNanosFromUptime(
      JiffiesReader.Reading reading, JiffiesWidth width) {
    double seconds = reading.sampledAtNanos() / 1e9 - WRAP_SECONDS;
    if (width == JiffiesWidth.BITS_32 || Math.abs(seconds) < NEAR_WRAP_SECONDS) {
      return OptionalLong.empty();
    }
    return matchStandardTickLengthNanos((reading.jiffies() - (1L << 32)) / seconds, 0);
  }

  /**
   * Computes the tick length from two equally long series of readings that are at least {@link
   * #MIN_SAMPLE_GAP_NANOS} apart. It uses the median rate of the pairs, because a reading is late
   * if its thread was descheduled. With a single pair, a delay of 50 ms turns 250 Hz into 300 Hz.
   *
   * @throws IOException if the result matches no tick rate that Linux supports
   */
  static long measureTickNanosBetween(
      List<JiffiesReader.Reading> earlier, List<JiffiesReader.Reading> later, JiffiesWidth width)
      throws IOException {
    double[] rates = new double[earlier.size()];
    for (int i = 0; i < rates.length; i++) {
      double seconds = (later.get(i).sampledAtNanos() - earlier.get(i).sampledAtNanos()) / 1e9;
      rates[i] = width.since(later.get(i).jiffies(), earlier.get(i).jiffies()) / seconds;
    }
    Arrays.sort(rates);
    double measured = rates[rates.length / 2];
    // Counting whole ticks can add or lose one, so allow 1.5 ticks per gap.
    return matchStandardTickLengthNanos(measured, 1.5e9 / MIN_SAMPLE_GAP_NANOS)
        .orElseThrow(
            () ->
                new IOException(
                    "the jiffies counter runs at "
                        + Math.round(measured)
                        + " Hz, which is not a known kernel tick rate"));
  }

  private static OptionalLong matchStandardTickLengthNanos(
      double measuredHz, double extraToleranceHz) {
    for (int hz : HZ) {
      if (Math.abs(measuredHz - hz) <= extraToleranceHz + hz * TOLERANCE) {
        return OptionalLong.of(1_000_000_000L / hz);
      }
    }
    return OptionalLong.empty();
  }
}
