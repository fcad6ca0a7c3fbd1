package io.ssyncd.log.atomix.guard;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.impl.RaftContext;
import io.ssyncd.log.atomix.base.PeerTimeoutDetector;
import io.ssyncd.log.atomix.base.RaftRequestTimeout;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a leader step down when no majority responds (Ongaro's dissertation, section 6.2).
 * Otherwise the followers that still receive its heartbeats would refuse to elect a new leader, see
 * {@link LeaderStickiness}.
 *
 * <p>Atomix has a similar check, which counts three consecutive failed requests to a member.
 * However, each pre-vote request from that member resets the count. A leader that can receive but
 * not send would therefore never step down.
 *
 * <p>Runs on the Raft thread.
 */
public final class CheckQuorum {
  private static final Logger log = LoggerFactory.getLogger(CheckQuorum.class);

  /**
   * The leader steps down when no quorum has responded for this multiple of the request timeout.
   * The value matches Atomix's own limit of three failed requests.
   */
  private static final int REQUEST_TIMEOUTS = 3;

  private final RaftContext context;
  private final BooleanSupplier majorityResponds;
  private final Duration stepDownTimeout;
  private final PeerTimeoutDetector contactTimer;

  /**
   * @param majorityResponds whether a majority of the voters responded within the last election
   *     timeout
   * @param now the current {@link System#nanoTime}
   */
  public CheckQuorum(RaftContext context, BooleanSupplier majorityResponds, long now) {
    this.context = context;
    this.majorityResponds = majorityResponds;
    Duration timeout = context.getElectionTimeout();
    this.stepDownTimeout =
        RaftRequestTimeout.forElectionTimeout(timeout).multipliedBy(REQUEST_TIMEOUTS);
    this.contactTimer = new PeerTimeoutDetector(stepDownTimeout, timeout, now);
  }

  public void stepDownIfQuorumLost(long now) {
    boolean isLeader = context.getRole() == RaftServer.Role.LEADER;
    if (contactTimer.updateAndCheckIfExpired(!isLeader || majorityResponds.getAsBoolean(), now)) {
      log.info(
          "This leader has had no response from a quorum for {} ms and is stepping down.",
          stepDownTimeout.toMillis());
      context.setLeader(null);
      context.transition(RaftServer.Role.FOLLOWER);
    }
  }
}
