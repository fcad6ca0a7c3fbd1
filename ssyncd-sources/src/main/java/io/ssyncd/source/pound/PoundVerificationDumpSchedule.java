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
final class PoundVerificationDumpSchedule {
  /**
   * If Pound holds more sessions than this, a standby does not routinely request a dump to verify
   * its writes. A failover must wait for a running dump, and this limit keeps that wait well below
   * one second.
   */
  private static final int MAX_SESSIONS_FOR_READ_BACK = 20_000;

  /**
   * A standby routinely verifies its writes with a dump only if Pound holds at most about this many
   * sessions for each session written since the last dump. The dump then costs Pound far less time
   * than the writes did.
   */
  private static final int MAX_TOTAL_TO_SENT_RATIO = 4;

  /**
   * If Pound holds at most this many sessions, a session dump is so cheap that a standby can
   * request one after every write.
   */
  private static final int SMALL_FARM_SESSIONS = 1_000;

  /**
   * The minimum time between session dumps if Pound holds more than {@link #SMALL_FARM_SESSIONS}
   * sessions. With more frequent dumps, a standby could not write new sessions to its Pound as fast
   * as they arrive.
   */
  private static final Duration MIN_SPACING = Duration.ofSeconds(10);

  /**
   * A lower bound for the time between two of Pound's sweeps, which remove expired sessions. Pound
   * sweeps every 60 to 120 s, depending on its {@code Alive} setting; see thr_timer in Pound's
   * svc.c.
   */
  private static final Duration EARLIEST_NEXT_SWEEP = Duration.ofSeconds(55);

  private static final Duration LATEST_NEXT_SWEEP = Duration.ofSeconds(125);

  private @Nullable Long sweepNanos;
  private @Nullable Long dumpNanos;
  private boolean lostSessions;

  /** Records that Pound reported the deletion of an expired session. */
  synchronized void onSessionExpired(long nowNanos) {
    sweepNanos = nowNanos;
  }

  /**
   * Records that Pound deleted an unexpired session, for example after a backend failure. Pound may
   * have deleted more sessions during a write without reporting them.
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
