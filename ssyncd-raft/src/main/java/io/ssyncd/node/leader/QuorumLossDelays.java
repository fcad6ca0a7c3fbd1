package io.ssyncd.node.leader;

import io.ssyncd.log.LogConfig;
import java.time.Duration;
import java.util.Collections;
import java.util.List;

/**
 * The delays around a loss of the quorum. They grow with a long election timeout, but do not shrink
 * with a short one, because they also wait for disks and keepalived.
 */
public final class QuorumLossDelays {
  private QuorumLossDelays() {}

  /** Returns how long the quorum must be missing to count as an outage instead of an election. */
  public static Duration minOutage(Duration electionTimeout) {
    return atLeastDefault(electionTimeout).multipliedBy(4);
  }

  /** Returns the time that keepalived gets to resolve a duplicate VIP after the quorum returns. */
  static Duration settleTime(Duration electionTimeout) {
    return atLeastDefault(electionTimeout).multipliedBy(2);
  }

  private static Duration atLeastDefault(Duration electionTimeout) {
    return Collections.max(List.of(electionTimeout, LogConfig.ELECTION_TIMEOUT));
  }
}
