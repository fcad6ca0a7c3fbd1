package io.ssyncd.source.pound;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a standby's routine write is followed by a dump that verifies it. Thread-safe;
 * times are those of {@link System#nanoTime}.
 *
 * <p>A dump has two costs. A takeover must wait for its end. And Pound 2.8a.15 dumps its table
 * without the lock, so it can crash if its sweep of expired sessions runs at the same time.
 */
final class ReadBackSchedule {
  /** Pound dumps this many sessions in well under the second that a takeover may be delayed. */
  private static final int MAX_ROUTINELY_DUMPED = 20_000;

  /** A dump follows when a quarter of the sessions were sent, which took Pound far longer. */
  private static final int HELD_PER_SENT = 4;

  /** A dump of this many sessions is cheap enough to follow every write. */
  private static final int MAX_ALWAYS_DUMPED = 1_000;

  /** A larger farm that grows fast is not dumped more often, or the writes would fall behind. */
  private static final Duration MIN_SPACING = Duration.ofSeconds(10);

  /** Pound sweeps every 60 to 120 s, depending on {@code Alive}; see thr_timer in its svc.c. */
  private static final Duration EARLIEST_NEXT_SWEEP = Duration.ofSeconds(55);

  private static final Duration LATEST_NEXT_SWEEP = Duration.ofSeconds(125);

  private @Nullable Long sweepNanos;
  private @Nullable Long dumpNanos;
  private boolean lostSessions;

  /** Records that Pound reported the deletion of an expired session. */
  synchronized void expired(long nowNanos) {
    sweepNanos = nowNanos;
  }

  /**
   * Records the deletion of a session that had not expired, as after its backend's failure. Pound
   * may have deleted more during a write, without reporting them.
   */
  synchronized void deletedEarly() {
    lostSessions = true;
  }

  synchronized void dumpRequested(long nowNanos) {
    dumpNanos = nowNanos;
    lostSessions = false;
  }

  /**
   * Returns whether to dump now.
   *
   * @param reported the number of sessions that Pound has reported
   * @param sent the number of sessions that were sent since the last dump
   */
  synchronized boolean isDue(int reported, int sent, long nowNanos) {
    boolean sweepExpected =
        sweepNanos != null
            && nowNanos - sweepNanos >= EARLIEST_NEXT_SWEEP.toNanos()
            && nowNanos - sweepNanos < LATEST_NEXT_SWEEP.toNanos();
    boolean cheap =
        reported + sent <= MAX_ROUTINELY_DUMPED
            && (long) sent * HELD_PER_SENT + MAX_ALWAYS_DUMPED >= reported;
    boolean tooSoon =
        reported > MAX_ALWAYS_DUMPED
            && dumpNanos != null
            && nowNanos - dumpNanos < MIN_SPACING.toNanos();
    return lostSessions || (cheap && !tooSoon && !sweepExpected);
  }
}
