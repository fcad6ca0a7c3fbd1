package io.ssyncd.source.pound;

import io.ssyncd.log.concurrent.Backoff;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Schedules repeated checks of a Pound process that appears to send no session events, because the
 * result of one check may be wrong. The delay between checks grows, because each check leaves a
 * dummy session in Pound until Pound next removes expired sessions. Thread-safe.
 */
final class SilentPoundRecheckScheduler {
  private final Backoff backoff;
  private @Nullable PeerProcess process;
  private int consecutiveFailures;
  private long nextCheckNanos;

  SilentPoundRecheckScheduler(PoundLinkConfig.BackOff backoffConfig) {
    this.backoff = backoffConfig.newBackoff();
  }

  /**
   * Records that the Pound process sent no session events in response to a dump request, and
   * schedules the next check.
   *
   * @return the number of consecutive failed checks of this process
   */
  synchronized int recordFailedCheck(PeerProcess checkedProcess, long nowNanos) {
    consecutiveFailures = checkedProcess.equals(process) ? consecutiveFailures + 1 : 1;
    process = checkedProcess;
    if (consecutiveFailures == 1) {
      backoff.reset();
    }
    nextCheckNanos = nowNanos + backoff.nextDelay().toNanos();
    return consecutiveFailures;
  }

  /**
   * Records that Pound does send session events. This resets the delay between checks, which grows
   * with each check that finds no events.
   */
  synchronized void recordSuccessfulCheck() {
    process = null;
    consecutiveFailures = 0;
  }

  /**
   * Returns how long to wait before testing again whether the given Pound process sends session
   * events, or zero if it may be tested now.
   */
  synchronized Duration timeUntilNextCheck(PeerProcess checkedProcess, long nowNanos) {
    boolean waits = checkedProcess.equals(process) && nextCheckNanos - nowNanos > 0;
    return waits ? Duration.ofNanos(nextCheckNanos - nowNanos) : Duration.ZERO;
  }
}
