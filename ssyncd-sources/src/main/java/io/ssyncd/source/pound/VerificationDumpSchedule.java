package io.ssyncd.source.pound;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a standby should request a dump of Pound's sessions to verify the sessions that it
 * wrote. Thread-safe; times are {@link System#nanoTime} values.
 *
 * <p>A dump has two costs. A failover must wait for it to finish. Also, Pound 2.8a.15 dumps its
 * sessions without locking, so it can crash if it removes expired sessions at the same time.
 */
final class VerificationDumpSchedule {
  /**
   * A standby routinely verifies its writes by reading all sessions back from Pound, but only up to
   * this number of sessions. A failover must wait for such a read, which takes well below one
   * second at this size.
   */
  private static final int MAX_SESSIONS_FOR_READ_BACK = 20_000;

  /**
   * Keeps the routine session dumps that verify a standby's writes much cheaper for Pound than the
   * writes themselves. Each written session justifies dumping this many sessions, in addition to
   * {@link #SMALL_FARM_SESSIONS}. For example, a Pound with 9,000 sessions is dumped only after
   * (9,000 - 1,000) / 4 = 2,000 writes.
   */
  private static final int MAX_TOTAL_TO_SENT_RATIO = 4;

  /**
   * If Pound holds at most this many sessions, a session dump is so cheap that a standby can
   * request one after every write.
   */
  private static final int SMALL_FARM_SESSIONS = 1_000;

  /**
   * The minimum time between routine session dumps if Pound holds more than {@link
   * #SMALL_FARM_SESSIONS} sessions. More frequent dumps would leave a standby too little time to
   * write new sessions to its Pound as fast as they arrive.
   */
  private static final Duration MIN_SPACING = Duration.ofSeconds(10);

  /**
   * A lower bound on the time between two of Pound's sweeps, which delete expired sessions. Pound
   * sweeps every 60 to 120 s, depending on its {@code Alive} setting (thr_timer in svc.c).
   *
   * <p>A session dump during a sweep can crash Pound. After each sweep, routine dumps therefore
   * pause from this time until {@link #LATEST_NEXT_SWEEP}, or until the next sweep is observed.
   */
  private static final Duration EARLIEST_NEXT_SWEEP = Duration.ofSeconds(55);

  private static final Duration LATEST_NEXT_SWEEP = Duration.ofSeconds(125);

  private @Nullable Long sweepNanos;
  private @Nullable Long dumpNanos;
  private boolean lostSessions;

  synchronized void onSessionExpired(long nowNanos) {
    sweepNanos = nowNanos;
  }

  /**
   * Makes a session dump due, because Pound deleted an unexpired session, for example after a
   * backend failure. The dump reveals any further deletions that Pound did not report while ssyncd
   * was writing to it.
   */
  synchronized void onSessionDeletedBeforeExpiry() {
    lostSessions = true;
  }

  synchronized void onDumpRequested(long nowNanos) {
    dumpNanos = nowNanos;
    lostSessions = false;
  }

  /**
   * Returns whether a standby should now request a dump of Pound's sessions, to verify the sessions
   * that it wrote to Pound.
   *
   * @param sessionsInPound the number of sessions that Pound has reported
   * @param sessionsSentSinceLastDump the number of sessions that ssyncd has written to Pound since
   *     the last dump
   */
  synchronized boolean isDumpDue(
      int sessionsInPound, int sessionsSentSinceLastDump, long nowNanos) {
    boolean sweepExpected =
        sweepNanos != null
            && nowNanos - sweepNanos >= EARLIEST_NEXT_SWEEP.toNanos()
            && nowNanos - sweepNanos < LATEST_NEXT_SWEEP.toNanos();
    boolean cheap =
        sessionsInPound + sessionsSentSinceLastDump <= MAX_SESSIONS_FOR_READ_BACK
            && (long) sessionsSentSinceLastDump * MAX_TOTAL_TO_SENT_RATIO + SMALL_FARM_SESSIONS
                >= sessionsInPound;
    boolean tooSoon =
        sessionsInPound > SMALL_FARM_SESSIONS
            && dumpNanos != null
            && nowNanos - dumpNanos < MIN_SPACING.toNanos();
    return lostSessions || (cheap && !tooSoon && !sweepExpected);
  }
}
