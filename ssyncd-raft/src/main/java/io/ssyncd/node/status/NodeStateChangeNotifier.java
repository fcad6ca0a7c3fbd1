package io.ssyncd.node.status;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.NodeChange;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.replication.LeaderPromotion;
import io.ssyncd.node.runtime.MemberRuntime;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notifies listeners when this member's {@link NodeState} changes, for example from FOLLOWER to
 * ELECTED, and when the quorum is lost or regained. A brief quorum loss during an election is not
 * reported. Confined to the node thread.
 */
public final class NodeStateChangeNotifier {
  private static final Logger log = LoggerFactory.getLogger(NodeStateChangeNotifier.class);

  private final MemberRuntime runtime;
  private final ReplicatedLog raft;
  private final LeaderPromotion promotion;
  private final Duration quorumGracePeriod;
  private final List<NodeChange.Listener> listeners;
  private @Nullable NodeState reportedState;
  private boolean quorum;
  private long quorumSeenNanos;

  /**
   * @param quorumGracePeriod how long the quorum may be missing before its loss is reported
   * @param listeners the listeners to notify; the list may grow later
   */
  public NodeStateChangeNotifier(
      MemberContext context,
      LeaderPromotion promotion,
      Duration quorumGracePeriod,
      List<NodeChange.Listener> listeners) {
    this.runtime = context.runtime();
    this.quorumSeenNanos = context.runtime().nanoTime();
    this.raft = context.raft();
    this.promotion = promotion;
    this.quorumGracePeriod = quorumGracePeriod;
    this.listeners = listeners;
  }

  /**
   * Notifies the listeners if this member's {@link NodeState} has changed, for example from
   * FOLLOWER to ELECTED. Call after every state transition.
   */
  public void notifyIfStateChanged() {
    NodeState now = promotion.snapshot().state();
    NodeState before = reportedState;
    if (now != before) {
      reportedState = now;
      notifyListeners(NodeChange.What.STATE, before);
    }
  }

  /**
   * Notifies the listeners if the quorum was lost or regained. A loss is reported only after it has
   * lasted for {@link #quorumGracePeriod}, so call this method at a much shorter interval.
   */
  public void tick(LogStatus status) {
    long now = runtime.nanoTime();
    if (status.quorum()) {
      quorumSeenNanos = now;
    }
    if (status.quorum() && !quorum) {
      quorum = true;
      notifyListeners(NodeChange.What.QUORUM_BACK, reportedState);
    } else if (quorum && now - quorumSeenNanos >= quorumGracePeriod.toNanos()) {
      quorum = false;
      notifyListeners(NodeChange.What.QUORUM_LOST, reportedState);
    }
  }

  private void notifyListeners(NodeChange.What what, @Nullable NodeState previous) {
    LeaderPromotion.Snapshot view = promotion.snapshot();
    LogStatus status = raft.status();
    NodeChange change =
        new NodeChange(
            what,
            view.state(),
            previous,
            view.since(),
            status.term(),
            view.epoch(),
            status.leader(),
            status.quorum());
    for (NodeChange.Listener listener : listeners) {
      try {
        listener.changed(change);
      } catch (RuntimeException e) {
        log.error(
            "Internal error in {} while it handled the event \"{}\".", listener, change.what(), e);
      }
    }
  }
}
