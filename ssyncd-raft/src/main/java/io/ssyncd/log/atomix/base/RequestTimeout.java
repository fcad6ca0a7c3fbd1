package io.ssyncd.log.atomix.base;

import java.time.Duration;

/**
 * The timeout of a Raft request to another member, after which that member counts as failed.
 * Atomix's own timeout of up to 5 s is too long for a fast failover.
 */
public final class RequestTimeout {
  private static final Duration MINIMUM = Duration.ofSeconds(1);

  private RequestTimeout() {}

  /**
   * Returns the timeout for a Raft request to another member: twice the election timeout, but at
   * least one second.
   */
  public static Duration forElectionTimeout(Duration electionTimeout) {
    Duration twice = electionTimeout.multipliedBy(2);
    return twice.compareTo(MINIMUM) < 0 ? MINIMUM : twice;
  }
}
