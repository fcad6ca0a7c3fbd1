package io.ssyncd.node.internal;

import io.ssyncd.session.Kind;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This host's wall clock, with detection of clock steps by comparison with the monotonic clock.
 * Records carry wall-clock timestamps. A forward step therefore makes all sessions appear expired,
 * and a backward step makes new sessions appear older than they are.
 *
 * <p>The clock must be read every few seconds, or gradual NTP corrections add up and are mistaken
 * for a step. Thread-safe.
 */
public final class HostClock {
  /**
   * The smallest change that counts as a clock step. Smaller changes can come from NTP slewing or
   * thread pauses.
   */
  public static final Duration LEAST_JUMP = Duration.ofSeconds(2);

  /**
   * The largest backward clock step that ssyncd compensates for in record timestamps. A larger step
   * is treated as the repair of a clock that was wrong, so the new time is used unchanged.
   */
  static final Duration MAX_CORRECTED_BACKWARD_STEP = Duration.ofDays(1);

  /**
   * The longest time that reading both the wall clock and the monotonic clock may take. Readings
   * that are further apart do not count as simultaneous.
   */
  private static final Duration MAX_READING_GAP = Duration.ofMillis(1);

  private static final int MAX_READING_ATTEMPTS = 5;

  /**
   * The maximum number of remembered forward clock steps. Beyond it, the oldest step is merged into
   * the next one.
   */
  private static final int MAX_STEPS = 16;

  private static final Logger log = LoggerFactory.getLogger(HostClock.class);
  private static final HostClock SYSTEM =
      new HostClock(System::currentTimeMillis, System::nanoTime);

  private final LongSupplier wallMillis;
  private final LongSupplier nanos;
  private long wallMinusMonotonicMs;
  private long netStepsMs;
  private final long originMs;
  private long steppedMs;

  /**
   * The detected forward jumps of the wall clock. A key is the monotonic time of a jump, and its
   * value is the size of the jump. Both are in milliseconds.
   */
  private final NavigableMap<Long, Long> forwardSteps = new TreeMap<>();

  /**
   * How far each other member's wall clock is ahead of this host's monotonic clock, in
   * milliseconds.
   */
  private List<Long> peerClockOffsetsMs = List.of();

  private long errorMs;

  /**
   * Creates a clock with injectable time sources, for tests.
   *
   * @param wallMillis the wall-clock time in milliseconds since 1970
   * @param nanos the monotonic time in nanoseconds, with any origin
   */
  public HostClock(LongSupplier wallMillis, LongSupplier nanos) {
    this.wallMillis = wallMillis;
    this.nanos = nanos;
    this.wallMinusMonotonicMs = wallMillis.getAsLong() - steadyMillis();
    this.originMs = wallMinusMonotonicMs;
  }

  /** Returns the wall-clock time as if it had not been stepped since the process started. */
  public long unsteppedMillis() {
    return originMs + steadyMillis();
  }

  /** Returns the wall clock's lead over {@link #unsteppedMillis}, without rounding jitter. */
  public synchronized long steppedMillis() {
    long measured = aheadOfSteadyMillis().orElse(originMs + steppedMs) - originMs;
    steppedMs = Math.abs(measured - steppedMs) > 2 ? measured : steppedMs;
    return steppedMs;
  }

  /** Returns the time with which the local endpoint of a kind would stamp a record now. */
  public long recordTimeMillis(Kind kind) {
    long wallMs = millis() + (kind.hasMonotonicTimestamps() ? behindMillis() : 0);
    return kind.isProxy()
        ? clusterTimeMillis()
        : kind.ignoresClockSteps() ? unsteppedMillis() : wallMs;
  }

  /** Returns the process-wide instance that uses the system clocks. */
  public static HostClock system() {
    return SYSTEM;
  }

  /**
   * Returns a test clock that never detects a step, because {@code millis} supplies both its
   * wall-clock and monotonic time.
   *
   * @param millis supplies the current time in milliseconds
   */
  public static HostClock steady(LongSupplier millis) {
    return new HostClock(millis, () -> TimeUnit.MILLISECONDS.toNanos(millis.getAsLong()));
  }

  /**
   * Returns the wall-clock time in milliseconds since 1970, and records any clock step since the
   * last call.
   */
  public synchronized long millis() {
    long wall = wallMillis.getAsLong();
    long monotonicMs = steadyMillis();
    long now = wall - monotonicMs;
    long jump = now - wallMinusMonotonicMs;
    wallMinusMonotonicMs = now;
    if (Math.abs(jump) >= LEAST_JUMP.toMillis()) {
      netStepsMs += jump;
      if (jump > 0) {
        recordForwardClockStep(monotonicMs, jump);
      }
      log.warn(
          "This host's clock jumped {} ms {}. Session timestamps may be off by that amount.",
          Math.abs(jump),
          jump > 0 ? "forward" : "backward");
      recomputeOffsetFromClusterTime();
    }
    return wall;
  }

  /**
   * Returns the cluster time, which approximates the median of all members' wall clocks, in
   * milliseconds since 1970. It is computed as the local wall-clock time minus {@link
   * #offsetFromClusterTimeMillis}. A step of one member's clock does not change the cluster time.
   */
  public synchronized long clusterTimeMillis() {
    long wall = millis();
    return wall - errorMs;
  }

  /**
   * Returns how many milliseconds this host's wall clock is ahead of the cluster time, which is the
   * median of all members' clocks. The result is rounded to whole seconds, and is zero while the
   * clocks agree within {@link #LEAST_JUMP}.
   *
   * <p>If no other member's clock is known, the result is the negative of {@link #behindMillis}.
   * For example, it is -5000 after this host's clock was set back by 5 s, and zero after the clock
   * was only set forward.
   */
  public synchronized long offsetFromClusterTimeMillis() {
    long unused = millis();
    return errorMs;
  }

  /**
   * Stores the other members' clock readings, from whose median the cluster-wide time is derived.
   *
   * @param offsetsFromMonotonicClockMs how far each other member's wall clock is ahead of this
   *     host's monotonic clock, {@link #steadyMillis}
   */
  public synchronized void setPeerClockOffsets(Collection<Long> offsetsFromMonotonicClockMs) {
    long before = offsetFromClusterTimeMillis();
    peerClockOffsetsMs = List.copyOf(offsetsFromMonotonicClockMs);
    recomputeOffsetFromClusterTime();
    if (before - errorMs >= LEAST_JUMP.toMillis()) {
      // The cluster time (the median of all members' clocks) has jumped forward. Record that like a
      // forward step of the local clock, because it also makes records appear older than they are.
      recordForwardClockStep(steadyMillis(), before - errorMs);
    }
  }

  /** Returns whether this process has measured the clock of any other member. */
  public synchronized boolean knowsOtherClocks() {
    return !peerClockOffsetsMs.isEmpty();
  }

  private void recordForwardClockStep(long atMs, long sizeMs) {
    forwardSteps.merge(atMs, sizeMs, Long::sum);
    if (forwardSteps.size() > MAX_STEPS) {
      long oldestMs = forwardSteps.pollFirstEntry().getValue();
      forwardSteps.merge(forwardSteps.firstKey(), oldestMs, Long::sum);
    }
  }

  private void recomputeOffsetFromClusterTime() {
    long measured =
        peerClockOffsetsMs.isEmpty()
            ? -netBackwardClockStepMs()
            : wallMinusMonotonicMs - medianWallClockOffsetMs();
    // Update the offset between this host's clock and the cluster time. Treat an offset close to
    // zero as zero, and ignore small changes. Otherwise measurement jitter would shift record
    // timestamps.
    if (Math.abs(measured) < LEAST_JUMP.toMillis() / 2) {
      errorMs = 0;
    } else if (Math.abs(measured - errorMs) >= LEAST_JUMP.toMillis()) {
      errorMs = Math.round(measured / 1000.0) * 1000;
    }
  }

  private long medianWallClockOffsetMs() {
    List<Long> clocks = new ArrayList<>(peerClockOffsetsMs);
    clocks.add(wallMinusMonotonicMs);
    if (clocks.size() % 2 == 0) {
      // An even number of clocks, as in a two-member cluster, has no middle value. Add one more
      // clock to the list as a tie-breaker: this host's wall clock as it would read if it had never
      // been stepped.
      clocks.add(wallMinusMonotonicMs - netStepsMs);
    }
    Collections.sort(clocks);
    return clocks.get(clocks.size() / 2);
  }

  /**
   * Returns the wall-clock time minus the monotonic time, in milliseconds. Returns empty if thread
   * pauses prevented reading both clocks within {@link #MAX_READING_GAP}.
   */
  public OptionalLong aheadOfSteadyMillis() {
    for (int i = 0; i < MAX_READING_ATTEMPTS; i++) {
      long before = steadyMillis();
      long wall = millis();
      if (steadyMillis() - before <= MAX_READING_GAP.toMillis()) {
        return OptionalLong.of(wall - before);
      }
    }
    return OptionalLong.empty();
  }

  /**
   * Returns the monotonic time in milliseconds, for timeouts that must not depend on the wall
   * clock.
   */
  public long steadyMillis() {
    return TimeUnit.NANOSECONDS.toMillis(nanos.getAsLong());
  }

  /**
   * Returns whether the wall clock was stepped forward within the last {@code durationMs}. A
   * forward step makes records appear older than they are. While the result is true, callers must
   * therefore not expire records whose TTL is {@code durationMs}.
   */
  public synchronized boolean wasSetForwardWithin(long durationMs) {
    return sumRecentForwardClockStepsMs(durationMs) > 0;
  }

  /**
   * Returns the total size in milliseconds of the forward clock steps within the last {@code
   * durationMs}.
   */
  public synchronized long sumRecentForwardClockStepsMs(long durationMs) {
    long unused = millis();
    long nowMs = steadyMillis();
    long totalMs = 0;
    for (Map.Entry<Long, Long> step : forwardSteps.entrySet()) {
      if (nowMs - step.getKey() <= durationMs) {
        totalMs += step.getValue();
      }
    }
    return totalMs;
  }

  /**
   * Returns how many milliseconds the wall clock has been stepped back in total since the process
   * started. Callers add this value to new timestamps, so that timestamps never go backwards.
   *
   * <p>Returns zero if the steps add up to a forward move. Also returns zero if they add up to more
   * than a day backwards, because such a large step is assumed to correct a wrong clock.
   */
  public synchronized long behindMillis() {
    long unused = millis();
    return netBackwardClockStepMs();
  }

  private long netBackwardClockStepMs() {
    return netStepsMs < 0 && -netStepsMs <= MAX_CORRECTED_BACKWARD_STEP.toMillis()
        ? -netStepsMs
        : 0;
  }
}
