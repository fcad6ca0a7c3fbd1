package io.ssyncd.node.leader;

import io.ssyncd.node.NodeState;
import io.ssyncd.node.base.LeaderTerm;
import java.time.Instant;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * The state that a promotion is in, and the steps that it may make from there. Changed on the
 * node's thread; read by any.
 */
public final class PromotionState {
  private static final Logger log = LoggerFactory.getLogger(PromotionState.class);

  private final Runnable changed;
  private volatile View view = View.initial();

  /**
   * Where it stands, for readers.
   *
   * @param state of the promotion
   * @param since since when
   * @param leads whether this node leads
   * @param electedNanos since when
   * @param verified whether all sinks were written in this term; stays until the term ends
   * @param epoch of this term; 0 if not open
   */
  public record View(
      NodeState state,
      Instant since,
      boolean leads,
      long electedNanos,
      boolean verified,
      long epoch) {
    /** Returns the state of a member that has just started as a follower. */
    static View initial() {
      return new View(
          NodeState.FOLLOWER, Instant.now(), /* leads= */ false, 0, /* verified= */ false, 0);
    }
  }

  /**
   * @param changed called on the node's thread when anything that is shown has changed
   */
  PromotionState(Runnable changed) {
    this.changed = changed;
  }

  View view() {
    return view;
  }

  NodeState now() {
    return view.state();
  }

  /**
   * Makes a step.
   *
   * @throws IllegalStateException if there is no such step
   */
  void to(NodeState next, String why, Facts facts) {
    NodeState before = now();
    if (!isStep(before, next)) {
      throw new IllegalStateException(
          "invalid promotion state change from " + before + " to " + next);
    }
    // These steps follow or precede another line at once, and tell an operator nothing new.
    boolean minor =
        next == NodeState.ELECTED || next == NodeState.CAUGHT_UP || next == NodeState.FOLLOWER;
    log.atLevel(minor ? Level.DEBUG : Level.INFO).log("{} ({})", why, next);
    show(next, facts);
  }

  /** Shows a state that was not come to by a step: the same one, of which something else is new. */
  void show(NodeState next, Facts facts) {
    LeaderTerm leaderTerm = facts.leaderTerm();
    view =
        new View(
            next,
            next == now() ? view.since() : Instant.now(),
            facts.leads(),
            leaderTerm == null ? System.nanoTime() : leaderTerm.electedNanos(),
            leaderTerm != null && facts.verified(),
            leaderTerm == null ? 0 : leaderTerm.epoch());
    changed.run();
  }

  /**
   * What is shown beside the state.
   *
   * @param leads whether this node leads
   * @param leaderTerm the present one; null if there is none
   * @param verified whether all its sinks were written
   */
  record Facts(boolean leads, @Nullable LeaderTerm leaderTerm, boolean verified) {}

  public static boolean isStep(NodeState from, NodeState to) {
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
