package io.ssyncd.log.atomix.guard;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.impl.RaftContext;
import io.ssyncd.log.atomix.base.ContactTimer;
import io.ssyncd.log.atomix.base.RequestTimeout;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a leader step down when no majority responds (Ongaro's dissertation, section 6.2).
 * Otherwise its heartbeats would keep the followers that it still reaches from electing another
 * member, see {@link LeaderStickiness}.
 *
 * <p>Atomix steps down after three consecutive failed requests to a member, but resets that count
 * at each pre-vote from the member. A leader that can receive but not send would therefore never
 * step down. Runs on the Raft thread.
 */
public final class CheckQuorum {
  private static final Logger log = LoggerFactory.getLogger(CheckQuorum.class);

  /**
   * The leader steps down after it has had no response from a quorum for this many times the
   * request timeout. Atomix's own check also allows three failed requests.
   */
  private static final int REQUEST_TIMEOUTS = 3;

  private final RaftContext context;
  private final BooleanSupplier majorityResponds;
  private final Duration stepDownTimeout;
  private final ContactTimer contactTimer;

  /**
   * Creates the periodic quorum check.
   *
   * @param majorityResponds whether a majority of the voters responded within the last election
   *     timeout
   * @param now the current {@link System#nanoTime}
   */
  public CheckQuorum(RaftContext context, BooleanSupplier majorityResponds, long now) {
    this.context = context;
    this.majorityResponds = majorityResponds;
    Duration timeout = context.getElectionTimeout();
    this.stepDownTimeout =
        RequestTimeout.forElectionTimeout(timeout).multipliedBy(REQUEST_TIMEOUTS);
    this.contactTimer = new ContactTimer(stepDownTimeout, timeout, now);
  }

  public void stepDownIfQuorumLost(long now) {
    boolean isLeader = context.getRole() == RaftServer.Role.LEADER;
    if (contactTimer.updateAndCheckExpired(!isLeader || majorityResponds.getAsBoolean(), now)) {
      log.info(
          "This leader has had no response from a quorum for {} ms and is stepping down.",
          stepDownTimeout.toMillis());
      context.setLeader(null);
      context.transition(RaftServer.Role.FOLLOWER);
    }
  }
}
