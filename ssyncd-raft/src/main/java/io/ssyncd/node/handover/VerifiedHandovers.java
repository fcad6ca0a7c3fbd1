package io.ssyncd.node.handover;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.internal.LeadershipTransferDecision;
import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Runs handovers that succeed only if the successor really serves. Any member may request one. The
 * leader's daemon carries it out, and takes leadership back after a failure even if the caller has
 * gone. Thread-safe; the methods block.
 */
public interface VerifiedHandovers {
  /** Receives the current step ten times a second. */
  @FunctionalInterface
  interface Progress {
    /**
     * @throws IOException if the operator has gone, which ends a drill after the current standby
     */
    void report(String step) throws IOException;
  }

  /** Checks the successor's readiness, but disregards the mark of a failed handover. */
  LeadershipTransferDecision checkRetry(@Nullable String successor);

  /**
   * @throws LogUnavailableException if any member is running a verified handover or a drill
   */
  void requireIdle() throws LogUnavailableException;

  /**
   * Ends a running verified handover or drill where it stands, so that it neither undoes a forced
   * transfer nor marks a member because of it. Returns whether one was running.
   */
  boolean abort();

  /**
   * Hands over to a member whose readiness the caller has checked. If that member already leads and
   * is marked by a failed handover, it is verified in place.
   *
   * @throws LogUnavailableException if the leader does not respond, so that the outcome is unknown
   */
  HandoverReport handOver(String successor, Progress progress)
      throws IOException, InterruptedException, LogUnavailableException;

  /**
   * Hands over to each standby and back, and stops at the first failure.
   *
   * @param timeout how long to wait for each standby to catch up
   * @throws LogUnavailableException if the leader does not respond, so that the outcome is unknown
   */
  HandoverReport drill(Duration timeout, Progress progress)
      throws IOException, InterruptedException, LogUnavailableException;
}
