package io.ssyncd.node.internal;

import io.ssyncd.node.NodeState;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * An event that reports that a member has gained or lost its quorum, or has changed its {@link
 * NodeState}, for example from follower to newly elected leader.
 *
 * @param what the type of change
 * @param state the current state
 * @param previous the previous state; null at startup, and equal to {@code state} if it did not
 *     change
 * @param since when the current state was entered
 * @param term the current term
 * @param epoch the log index of the entry with which this member started its leadership, or 0 if
 *     there is none
 * @param leader the leader's name, or null if unknown
 * @param quorum whether a quorum is reachable
 */
public record NodeChange(
    What what,
    NodeState state,
    @Nullable NodeState previous,
    Instant since,
    long term,
    long epoch,
    @Nullable String leader,
    boolean quorum) {

  /** The type of a {@link NodeChange} event. */
  public enum What {
    /**
     * The member changed its {@link NodeState}, for example from follower to newly elected leader.
     * This event is also sent for the initial state.
     */
    STATE,
    /** No quorum has been reachable for longer than an election normally takes. */
    QUORUM_LOST,
    /** A quorum has become reachable, for the first time or after an outage. */
    QUORUM_BACK
  }
}
