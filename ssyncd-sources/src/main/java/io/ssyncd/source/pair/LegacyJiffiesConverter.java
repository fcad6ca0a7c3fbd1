package io.ssyncd.source.pair;

import java.util.Arrays;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/**
 * Converts the legacy master's jiffies (kernel ticks) to wall-clock time. The protocol transmits
 * neither the counter's current value nor its rate, so this class estimates when the counter was
 * zero.
 *
 * <p>Each received timestamp gives an upper bound for that time. For example, 2,500 jiffies at 250
 * Hz are 10 s, so the counter was zero at least 10 s before that timestamp arrived. The earliest
 * bound is the estimate.
 *
 * <p>With live updates, the error is the master's reporting delay (0.6 to 1.5 s measured). Before
 * the first live update, the error is the age of the newest entry. The error only makes entries
 * look younger, so no entry expires early.
 *
 * <p>A timestamp from the future would make all other entries look too old. Timestamps beyond any
 * plausible uptime, or too far ahead of the live updates, are therefore rejected. If live updates
 * contradict the dump, the live updates win.
 *
 * <p>Not thread-safe.
 */
final class LegacyJiffiesConverter {
  /**
   * The minimum time for measuring the legacy master's tick rate. Over a shorter period, delayed
   * updates could make 250 Hz and 300 Hz indistinguishable.
   */
  static final long MIN_MEASUREMENT_MS = 30_000;

  /**
   * The approximate value of a 64-bit kernel's jiffies counter at boot. The kernel starts the
   * counter five minutes' worth of ticks below this value, instead of at zero.
   */
  private static final long INITIAL_JIFFIES = 1L << 32;

  /** An upper bound for any plausible uptime: 30 years. */
  private static final long LONGEST_UPTIME_S = 30L * 365 * 86_400;

  /**
   * How far the legacy master's timestamps may deviate from the expected time before they count as
   * inconsistent. The margin allows for delayed updates, clock adjustments and scheduling delays.
   */
  private static final long SLACK_MS = 60_000;

  /**
   * The highest tick rate of a Debian kernel. Plausibility checks use this rate in case the
   * configured rate is wrong.
   */
  private static final int MAX_HZ = 1000;

  private static final int[] RATES = {100, 250, 300, 1000};

  private final int rate;
  private JiffiesZeroTimeEstimate overallEstimate = new JiffiesZeroTimeEstimate();

  /**
   * The estimate of when the master's jiffies counter was zero, based only on timestamps from the
   * current connection.
   */
  private JiffiesZeroTimeEstimate connectionEstimate = new JiffiesZeroTimeEstimate();

  /**
   * The estimate of when the master's jiffies counter was zero, based only on live updates and not
   * on dumps.
   */
  private JiffiesZeroTimeEstimate liveEstimate = new JiffiesZeroTimeEstimate();

  private boolean liveUpdateOnConnection;

  private long firstLiveMs = -1;
  private long firstLive;
  private long lastLiveMs;
  private long lastLiveSteadyMs;
  private long lastLive;

  /**
   * Estimates the wall-clock time at which the legacy master's jiffies counter was zero. Each
   * received timestamp gives an upper bound for that time, and {@link #zeroMs} holds the lowest
   * bound. {@link #newest} holds the highest jiffies value received.
   */
  private static final class JiffiesZeroTimeEstimate {
    long zeroMs = Long.MAX_VALUE;
    long newest = Long.MIN_VALUE;

    void addSample(long estimatedZeroTimeMs, long jiffies) {
      zeroMs = Math.min(zeroMs, estimatedZeroTimeMs);
      newest = Math.max(newest, jiffies);
    }
  }

  /**
   * @param rate the master's jiffies per second, which the protocol does not transmit
   */
  LegacyJiffiesConverter(int rate) {
    this.rate = rate;
  }

  /** Returns the assumed number of jiffies per second. */
  int jiffiesPerSecond() {
    return rate;
  }

  /**
   * Returns a short reason code if a jiffies timestamp from the legacy master is implausible, or
   * null otherwise. A timestamp is implausible in two cases:
   *
   * <ul>
   *   <li>It exceeds any realistic uptime.
   *   <li>It implies that the counter has advanced impossibly fast since the master's last live
   *       update.
   * </ul>
   *
   * <p>The time since that update is measured with both the wall clock and the monotonic clock. The
   * larger result is used, because one clock may have been paused or set.
   *
   * @param nowMs the current wall-clock time
   */
  @Nullable String rejectionReason(long jiffies, long nowMs, long monotonicMs) {
    if (jiffies > INITIAL_JIFFIES + LONGEST_UPTIME_S * rate) {
      return "stamp-beyond-uptime";
    }
    if (!liveUpdateOnConnection) {
      return null;
    }
    long passedMs = Math.max(0, Math.max(nowMs - lastLiveMs, monotonicMs - lastLiveSteadyMs));
    long maxAdvance = (passedMs + SLACK_MS) * Math.max(rate, MAX_HZ) / 1000;
    return jiffies - lastLive > maxAdvance ? "stamp-ahead" : null;
  }

  /**
   * Uses a timestamp to refine the estimate of when the master's jiffies counter was zero. {@link
   * #rejectionReason} must have accepted the timestamp.
   *
   * @param isLiveUpdate true for a live update, false for an entry of a dump
   */
  void addSample(long jiffies, long nowMs, long monotonicMs, boolean isLiveUpdate) {
    long zero = nowMs - jiffiesToMillis(jiffies);
    overallEstimate.addSample(zero, jiffies);
    connectionEstimate.addSample(zero, jiffies);
    if (isLiveUpdate) {
      recordTimestampFromLiveUpdate(jiffies, nowMs, monotonicMs);
      liveEstimate.addSample(zero, jiffies);
    }
  }

  private void recordTimestampFromLiveUpdate(long jiffies, long nowMs, long monotonicMs) {
    liveUpdateOnConnection = true;
    if (firstLiveMs < 0) {
      firstLiveMs = nowMs;
      firstLive = jiffies;
    }
    if (jiffies > lastLive) {
      lastLiveMs = nowMs;
      lastLiveSteadyMs = monotonicMs;
      lastLive = jiffies;
    }
  }

  void onConnected() {
    connectionEstimate = new JiffiesZeroTimeEstimate();
    liveUpdateOnConnection = false;
  }

  /**
   * Returns whether the legacy master has rebooted, and if so, restarts the estimate of its jiffies
   * counter. A reboot resets the counter, so the newest timestamp of the current connection is then
   * lower than that of an earlier connection. Call only after the master's dump is complete.
   */
  boolean resetIfLegacyMasterRebooted() {
    if (connectionEstimate.newest == Long.MIN_VALUE
        || connectionEstimate.newest >= overallEstimate.newest) {
      return false;
    }
    overallEstimate = new JiffiesZeroTimeEstimate();
    overallEstimate.addSample(connectionEstimate.zeroMs, connectionEstimate.newest);
    liveEstimate = new JiffiesZeroTimeEstimate();
    liveUpdateOnConnection = false;
    firstLiveMs = -1;
    lastLive = 0;
    return true;
  }

  /**
   * Converts jiffies to wall-clock milliseconds, capped at {@code nowMs}. Requires at least one
   * earlier sample.
   */
  long toWallMs(long jiffies, long nowMs) {
    return Math.max(0, Math.min(nowMs, estimateJiffiesOriginMs() + jiffiesToMillis(jiffies)));
  }

  /** Returns the estimated wall-clock time at which the master's jiffies counter was zero. */
  private long estimateJiffiesOriginMs() {
    boolean contradicted =
        hasReceivedLiveUpdate() && liveEstimate.zeroMs - overallEstimate.zeroMs > SLACK_MS;
    return contradicted ? liveEstimate.zeroMs : overallEstimate.zeroMs;
  }

  /**
   * Returns whether the legacy master has sent a timestamp as a live change rather than as part of
   * its dump. Such a timestamp is fresh, so the conversion from jiffies to wall-clock time is then
   * accurate to 2 s.
   */
  boolean hasReceivedLiveUpdate() {
    return firstLiveMs >= 0;
  }

  /**
   * Returns the tick rate measured from live updates. Empty until they span {@value
   * #MIN_MEASUREMENT_MS} ms, or if no standard rate matches.
   */
  OptionalInt measuredJiffiesPerSecond() {
    long span = lastLiveMs - firstLiveMs;
    if (firstLiveMs < 0 || span < MIN_MEASUREMENT_MS) {
      return OptionalInt.empty();
    }
    double measured = (lastLive - firstLive) * 1000.0 / span;
    return Arrays.stream(RATES).filter(hz -> Math.abs(measured - hz) <= hz * 0.08).findFirst();
  }

  private long jiffiesToMillis(long jiffies) {
    return Math.multiplyHigh(jiffies, 1000L) == 0 ? jiffies * 1000 / rate : jiffies / rate * 1000;
  }
}
