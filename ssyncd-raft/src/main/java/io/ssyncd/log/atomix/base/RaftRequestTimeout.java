package io.ssyncd.log.atomix.base;

import java.time.Duration;

/**
 * Computes how long this member waits for another member to respond to a Raft request. Atomix's own
 * timeout of up to 5 s would detect a failed member too slowly for a fast failover.
 */
public final class RaftRequestTimeout {
  private static final Duration MINIMUM = Duration.ofSeconds(1);

  private RaftRequestTimeout() {}

  /**
   * Returns the timeout for a Raft request to another member: twice the election timeout, but at
   * least one second.
   */
  public static Duration forElectionTimeout(Duration electionTimeout) {
    Duration twice = electionTimeout.multipliedBy(2);
    return twice.compareTo(MINIMUM) < 0 ? MINIMUM : twice;
  }
}
