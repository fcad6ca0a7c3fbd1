package io.ssyncd.node.status;

import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.internal.LeaderChange;
import io.ssyncd.node.internal.NodeChangeListener;
import io.ssyncd.node.internal.StatusPart;
import java.util.List;

/** Reports this member's state to operators. */
public interface Reporting {
  /** What the embedding program has registered. Both lists are thread-safe, and may grow later. */
  record Extensions(List<NodeChangeListener> listeners, List<StatusPart> statusParts) {}

  /** Thread-safe; never blocks. */
  NodeStatus currentStatus();

  /** Returns the newest change first. Thread-safe. */
  List<LeaderChange> leaderChanges();
}
