package io.ssyncd.node.leader;

import io.ssyncd.node.NodeState;
import io.ssyncd.node.base.LeaderTerm;
import java.time.Instant;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Holds this member's {@link NodeState}, which tracks its progress from follower to a leader that
 * serves clients, and validates the transitions. Only the node thread changes the state; any thread
 * may read it.
 */
public final class PromotionState {
  private static final Logger log = LoggerFactory.getLogger(PromotionState.class);

  private final Runnable onChange;
  private volatile PromotionSnapshot view = PromotionSnapshot.initial();

  /**
   * An immutable snapshot of the promotion state.
   *
   * @param state the current state
   * @param since when that state was entered
   * @param leads whether this member is the Raft leader
   * @param electedNanos the {@link System#nanoTime} of the election
   * @param allRecordsRestored whether the records were restored to all proxies and kernel tables in
   *     this term; stays true until the term ends
   * @param epoch the log index of this leader's first entry (OPEN); 0 until that entry is applied
   */
  public record PromotionSnapshot(
      NodeState state,
      Instant since,
      boolean leads,
      long electedNanos,
      boolean allRecordsRestored,
      long epoch) {
    /** Returns the state of a member that has just started as a follower. */
    static PromotionSnapshot initial() {
      return new PromotionSnapshot(
          NodeState.FOLLOWER,
          Instant.now(),
          /* leads= */ false,
          0,
          /* allRecordsRestored= */ false,
          0);
    }
  }

  /**
   * @param onChange called on the node thread each time a new snapshot of the promotion state is
   *     published
   */
  PromotionState(Runnable onChange) {
    this.onChange = onChange;
  }

  PromotionSnapshot snapshot() {
    return view;
  }

  NodeState currentState() {
    return view.state();
  }

  /**
   * Changes the state and logs the reason.
   *
   * @throws IllegalStateException if the transition is not allowed
   */
  void transitionTo(NodeState next, String why, LeadershipInfo leadership) {
    NodeState before = currentState();
    if (!isValidTransition(before, next)) {
      throw new IllegalStateException(
          "invalid promotion state change from " + before + " to " + next);
    }
    // Transitions to ELECTED, CAUGHT_UP and FOLLOWER are logged at debug level, because an adjacent
    // log line already informs the operator.
    boolean minor =
        next == NodeState.ELECTED || next == NodeState.CAUGHT_UP || next == NodeState.FOLLOWER;
    log.atLevel(minor ? Level.DEBUG : Level.INFO).log("{} ({})", why, next);
    setStateAndNotifyListener(next, leadership);
  }

  /**
   * Sets the state, makes it visible to other threads, and runs the change callback. Does not
   * validate or log the transition.
   */
  void setStateAndNotifyListener(NodeState next, LeadershipInfo leadership) {
    LeaderTerm leaderTerm = leadership.leaderTerm();
    view =
        new PromotionSnapshot(
            next,
            next == currentState() ? view.since() : Instant.now(),
            leadership.leads(),
            leaderTerm == null ? System.nanoTime() : leaderTerm.electedAtNanos(),
            leaderTerm != null && leadership.allSinksWritten(),
            leaderTerm == null ? 0 : leaderTerm.firstEntryIndex());
    onChange.run();
  }

  /**
   * The leadership details that are published together with this member's {@link NodeState}.
   *
   * @param leads whether this member is the Raft leader
   * @param leaderTerm this member's current period of leadership; null if there is none
   * @param allSinksWritten whether the replicated records were written to all local proxies and
   *     kernel tables in that period
   */
  record LeadershipInfo(boolean leads, @Nullable LeaderTerm leaderTerm, boolean allSinksWritten) {}

  public static boolean isValidTransition(NodeState from, NodeState to) {
    return switch (from) {
      case FOLLOWER -> to == NodeState.ELECTED;
      case ELECTED -> to == NodeState.CAUGHT_UP || to == NodeState.DRAINING;
      case CAUGHT_UP -> to == NodeState.WRITING || to == NodeState.DRAINING;
      case WRITING ->
          to == NodeState.VERIFIED || to == NodeState.INGESTING || to == NodeState.DRAINING;
      case VERIFIED -> to == NodeState.INGESTING || to == NodeState.DRAINING;
      case INGESTING ->
          to == NodeState.VERIFIED || to == NodeState.WRITING || to == NodeState.DRAINING;
      case DRAINING -> to == NodeState.FOLLOWER || to == NodeState.ELECTED;
    };
  }
}
