package io.ssyncd.source.pound;

import io.ssyncd.log.concurrent.Backoff;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Tracks a Pound process that sends no session events, and schedules rechecks because the diagnosis
 * may be wrong. Rechecks back off, since each one leaves a dummy session in Pound until its next
 * expiry sweep. Thread-safe.
 */
final class PoundEventRecheckScheduler {
  private final Backoff backoff;
  private @Nullable PeerProcess process;
  private int consecutiveFailures;
  private long nextCheckNanos;

  PoundEventRecheckScheduler(PoundLinkConfig.BackOff backoffConfig) {
    this.backoff = backoffConfig.newBackoff();
  }

  /**
   * Records that the Pound process sent no session events in response to a dump request, and
   * schedules the next check.
   *
   * @return the number of consecutive failed checks of this process
   */
  synchronized int recordNoEventsAndCountConsecutiveFailures(
      PeerProcess checkedProcess, long nowNanos) {
    consecutiveFailures = checkedProcess.equals(process) ? consecutiveFailures + 1 : 1;
    process = checkedProcess;
    if (consecutiveFailures == 1) {
      backoff.reset();
    }
    nextCheckNanos = nowNanos + backoff.nextDelay().toNanos();
    return consecutiveFailures;
  }

  /**
   * Records that Pound does send session events, so that earlier failed checks no longer delay the
   * next check.
   */
  synchronized void recordPoundSendsEvents() {
    process = null;
    consecutiveFailures = 0;
  }

  /**
   * Returns how long to wait before testing again whether the given Pound process sends session
   * events, or zero if it may be tested now.
   */
  synchronized Duration timeUntilNextSessionEventCheck(PeerProcess checkedProcess, long nowNanos) {
    boolean waits = checkedProcess.equals(process) && nextCheckNanos - nowNanos > 0;
    return waits ? Duration.ofNanos(nextCheckNanos - nowNanos) : Duration.ZERO;
  }
}
