package io.ssyncd.source.pair;

import java.util.Arrays;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/**
 * Converts the legacy master's jiffies to wall-clock time. The protocol transmits neither the
 * counter's current value nor its rate.
 *
 * <p>Every timestamp predates its arrival, so each one gives an upper bound for the time at which
 * the counter was zero. The lowest bound is used. With live updates, the error is the master's
 * reporting delay (0.6 to 1.5 s measured). Before the first live update, the error is the age of
 * the newest entry. Ages are only ever underestimated, so no entry expires early.
 *
 * <p>A timestamp from the future would make all other entries look too old. Timestamps beyond any
 * plausible uptime, or too far ahead of the live updates, are therefore rejected. If live updates
 * contradict the dump, the live updates win.
 *
 * <p>Not thread-safe.
 */
final class MasterJiffies {
  /**
   * The shortest period over which 250 Hz and 300 Hz can be distinguished despite delayed updates.
   */
  static final long LEAST_SPAN_MS = 30_000;

  /** A 64-bit kernel's jiffies counter reaches this value five minutes after boot. */
  private static final long FIRST = 1L << 32;

  /** An upper bound for any plausible uptime: 30 years. */
  private static final long LONGEST_UPTIME_S = 30L * 365 * 86_400;

  /** The tolerance for delayed updates, clock adjustments and scheduling delays. */
  private static final long SLACK_MS = 60_000;

  /**
   * The highest tick rate of a Debian kernel. Plausibility checks use this rate in case the
   * configured rate is wrong.
   */
  private static final int FASTEST = 1000;

  private static final int[] RATES = {100, 250, 300, 1000};

  private final int rate;
  private Bound bound = new Bound();

  /** The estimate from only the timestamps of the current connection. */
  private Bound here = new Bound();

  /** The estimate from only the live updates, excluding dumps. */
  private Bound live = new Bound();

  /** Whether a live update has arrived on the current connection. */
  private boolean liveHere;

  private long firstLiveMs = -1;
  private long firstLive;
  private long lastLiveMs;
  private long lastLiveSteadyMs;
  private long lastLive;

  /**
   * Tracks, for a set of timestamps, the newest one and the lowest upper bound for the time at
   * which the jiffies counter was zero.
   */
  private static final class Bound {
    long zeroMs = Long.MAX_VALUE;
    long newest = Long.MIN_VALUE;

    void include(long zero, long jiffies) {
      zeroMs = Math.min(zeroMs, zero);
      newest = Math.max(newest, jiffies);
    }
  }

  /**
   * @param rate the master's jiffies per second, which the protocol does not transmit
   */
  MasterJiffies(int rate) {
    this.rate = rate;
  }

  /** Returns the assumed number of jiffies per second. */
  int rate() {
    return rate;
  }

  /**
   * Returns a short reason code if a timestamp is implausible, or null otherwise.
   *
   * @param steadyMs the monotonic clock; both clocks are used because either may have paused or
   *     been set
   */
  @Nullable String objection(long jiffies, long nowMs, long steadyMs) {
    if (jiffies > FIRST + LONGEST_UPTIME_S * rate) {
      return "stamp-beyond-uptime";
    }
    if (!liveHere) {
      return null;
    }
    long passedMs = Math.max(0, Math.max(nowMs - lastLiveMs, steadyMs - lastLiveSteadyMs));
    long most = (passedMs + SLACK_MS) * Math.max(rate, FASTEST) / 1000;
    return jiffies - lastLive > most ? "stamp-ahead" : null;
  }

  /**
   * Refines the estimate with a timestamp that {@link #objection} has accepted.
   *
   * @param asNews true for a live update, false for an entry of a dump
   */
  void seen(long jiffies, long nowMs, long steadyMs, boolean asNews) {
    long zero = nowMs - millis(jiffies);
    bound.include(zero, jiffies);
    here.include(zero, jiffies);
    if (asNews) {
      news(jiffies, nowMs, steadyMs);
      live.include(zero, jiffies);
    }
  }

  private void news(long jiffies, long nowMs, long steadyMs) {
    liveHere = true;
    if (firstLiveMs < 0) {
      firstLiveMs = nowMs;
      firstLive = jiffies;
    }
    if (jiffies > lastLive) {
      lastLiveMs = nowMs;
      lastLiveSteadyMs = steadyMs;
      lastLive = jiffies;
    }
  }

  void connected() {
    here = new Bound();
    liveHere = false;
  }

  /**
   * Resets the estimate and returns true if the legacy master has rebooted, which shows as a dump
   * whose newest timestamp is lower than an earlier one. Call only after a dump is complete.
   */
  boolean beganAnew() {
    if (here.newest == Long.MIN_VALUE || here.newest >= bound.newest) {
      return false;
    }
    bound = new Bound();
    bound.include(here.zeroMs, here.newest);
    live = new Bound();
    liveHere = false;
    firstLiveMs = -1;
    lastLive = 0;
    return true;
  }

  /**
   * Converts jiffies to wall-clock milliseconds, capped at {@code nowMs}. Requires at least one
   * earlier sample.
   */
  long toWallMs(long jiffies, long nowMs) {
    return Math.max(0, Math.min(nowMs, zeroMs() + millis(jiffies)));
  }

  /** Returns the estimated wall-clock time at which the master's jiffies counter was zero. */
  private long zeroMs() {
    boolean contradicted = isAnchored() && live.zeroMs - bound.zeroMs > SLACK_MS;
    return contradicted ? live.zeroMs : bound.zeroMs;
  }

  /** Returns whether a live update has arrived, which makes the converted times accurate to 2 s. */
  boolean isAnchored() {
    return firstLiveMs >= 0;
  }

  /**
   * Returns the tick rate measured from live updates. Empty until they span {@value #LEAST_SPAN_MS}
   * ms, or if no standard rate matches.
   */
  OptionalInt measuredRate() {
    long span = lastLiveMs - firstLiveMs;
    if (firstLiveMs < 0 || span < LEAST_SPAN_MS) {
      return OptionalInt.empty();
    }
    double measured = (lastLive - firstLive) * 1000.0 / span;
    return Arrays.stream(RATES).filter(hz -> Math.abs(measured - hz) <= hz * 0.08).findFirst();
  }

  private long millis(long jiffies) {
    return Math.multiplyHigh(jiffies, 1000L) == 0 ? jiffies * 1000 / rate : jiffies / rate * 1000;
  }
}
