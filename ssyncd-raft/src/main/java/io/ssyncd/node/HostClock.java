package io.ssyncd.node;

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
 * The wall clock of this host, and whether somebody set it: it is watched against the monotonic
 * clock, which nobody sets. Times in records are of the wall clock, so after it was set an hour
 * forward all sessions look as if their time were over, and after it was set back new ones look
 * older than they are.
 *
 * <p>It wants to be read every few seconds, or slow corrections add up to what looks like a jump.
 * Thread-safe.
 */
public final class HostClock {
  /** Less is what a time daemon corrects by and by, or a thread that had to wait. */
  public static final Duration LEAST_JUMP = Duration.ofSeconds(2);

  /** A clock that was set back by more had been wrong before. */
  static final Duration LARGEST_JUMP = Duration.ofDays(1);

  /** Two readings that are to belong to one moment. */
  private static final Duration APART = Duration.ofMillis(1);

  private static final int LOOKS = 5;

  /** Beyond this number, the oldest step forward is added to the next one. */
  private static final int MAX_STEPS = 16;

  private static final Logger log = LoggerFactory.getLogger(HostClock.class);
  private static final HostClock SYSTEM =
      new HostClock(System::currentTimeMillis, System::nanoTime);

  private final LongSupplier wallMillis;
  private final LongSupplier nanos;
  private long difference;
  private long deviation;

  /** The sizes of the steps forward, by monotonic time; all in milliseconds. */
  private final NavigableMap<Long, Long> forwardSteps = new TreeMap<>();

  /** How far each other member's wall clock is ahead of this host's monotonic clock. */
  private List<Long> peers = List.of();

  private long error;

  /**
   * A clock of its own, for tests.
   *
   * @param wallMillis milliseconds since 1970
   * @param nanos monotonic, from any moment on
   */
  public HostClock(LongSupplier wallMillis, LongSupplier nanos) {
    this.wallMillis = wallMillis;
    this.nanos = nanos;
    this.difference = wallMillis.getAsLong() - steadyMillis();
  }

  /** The clock of this host; one for the whole process. */
  public static HostClock system() {
    return SYSTEM;
  }

  /** A clock that nobody ever sets: time itself is what {@code millis} says. For tests. */
  public static HostClock steady(LongSupplier millis) {
    return new HostClock(millis, () -> TimeUnit.MILLISECONDS.toNanos(millis.getAsLong()));
  }

  /** What the wall clock says: milliseconds since 1970. */
  public synchronized long millis() {
    long wall = wallMillis.getAsLong();
    long steady = steadyMillis();
    long now = wall - steady;
    long jump = now - difference;
    difference = now;
    if (Math.abs(jump) >= LEAST_JUMP.toMillis()) {
      deviation += jump;
      if (jump > 0) {
        recordForwardStep(steady, jump);
      }
      log.warn(
          "This host's clock jumped {} ms {}. Session timestamps may be off by that amount.",
          Math.abs(jump),
          jump > 0 ? "forward" : "backward");
      updateError();
    }
    return wall;
  }

  /**
   * Cluster time, in milliseconds since 1970: the wall clock without its {@linkplain #errorMillis
   * error}. A step of one member's clock does not change it.
   */
  public synchronized long clusterMillis() {
    long wall = millis();
    return wall - error;
  }

  /**
   * How far the wall clock is ahead of the median of all members' clocks, in whole seconds
   * expressed as milliseconds. It is zero while the clocks agree within {@link #LEAST_JUMP}. If no
   * other member's clock is known, only a step back is corrected, see {@link #behindMillis}.
   */
  public synchronized long errorMillis() {
    long unused = millis();
    return error;
  }

  /**
   * Sets the clocks from which cluster time is derived; called by the node.
   *
   * @param aheadOfSteadyMs how far each other member's wall clock is ahead of {@link #steadyMillis}
   */
  public synchronized void setPeerClocks(Collection<Long> aheadOfSteadyMs) {
    long before = errorMillis();
    peers = List.copyOf(aheadOfSteadyMs);
    updateError();
    if (before - error >= LEAST_JUMP.toMillis()) {
      // Cluster time has stepped forward, although this host's clock has not.
      recordForwardStep(steadyMillis(), before - error);
    }
  }

  private void recordForwardStep(long atMs, long sizeMs) {
    forwardSteps.merge(atMs, sizeMs, Long::sum);
    if (forwardSteps.size() > MAX_STEPS) {
      long oldestMs = forwardSteps.pollFirstEntry().getValue();
      forwardSteps.merge(forwardSteps.firstKey(), oldestMs, Long::sum);
    }
  }

  private void updateError() {
    long measured = peers.isEmpty() ? -steppedBackMs() : difference - medianAheadOfSteadyMs();
    // The hysteresis keeps jitter of the estimates from shifting timestamps.
    if (Math.abs(measured) < LEAST_JUMP.toMillis() / 2) {
      error = 0;
    } else if (Math.abs(measured - error) >= LEAST_JUMP.toMillis()) {
      error = Math.round(measured / 1000.0) * 1000;
    }
  }

  private long medianAheadOfSteadyMs() {
    List<Long> clocks = new ArrayList<>(peers);
    clocks.add(difference);
    if (clocks.size() % 2 == 0) {
      // This host's clock without its steps breaks the tie, which decides in a cluster of two.
      clocks.add(difference - deviation);
    }
    Collections.sort(clocks);
    return clocks.get(clocks.size() / 2);
  }

  /**
   * How far the wall clock is ahead of the monotonic one, in milliseconds; empty if this thread was
   * kept from reading both within {@link #APART} of each other.
   */
  public OptionalLong aheadOfSteadyMillis() {
    for (int i = 0; i < LOOKS; i++) {
      long before = steadyMillis();
      long wall = millis();
      if (steadyMillis() - before <= APART.toMillis()) {
        return OptionalLong.of(wall - before);
      }
    }
    return OptionalLong.empty();
  }

  /** Milliseconds of the monotonic clock: for what waits, whatever happens to the wall clock. */
  public long steadyMillis() {
    return TimeUnit.NANOSECONDS.toMillis(nanos.getAsLong());
  }

  /**
   * Whether the wall clock was set forward in so many milliseconds before now. Then nothing whose
   * life is that long can be said to be over: it may have been used just before.
   */
  public synchronized boolean wasSetForwardWithin(long durationMs) {
    return forwardStepsWithinMs(durationMs) > 0;
  }

  /** Returns the total size of the steps forward during that many milliseconds before now. */
  public synchronized long forwardStepsWithinMs(long durationMs) {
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
   * What has to be added to a time that was taken just now, so that it is not older than times
   * taken before the clock was set back: by how many milliseconds it is behind what it would say
   * had nobody set it since this process began. Zero for a clock that is ahead of that, or that was
   * set back by more than a day: then it had been wrong before.
   */
  public synchronized long behindMillis() {
    long unused = millis();
    return steppedBackMs();
  }

  private long steppedBackMs() {
    return deviation < 0 && -deviation <= LARGEST_JUMP.toMillis() ? -deviation : 0;
  }
}
