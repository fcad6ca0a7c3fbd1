package io.ssyncd.node.internal;

import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Warning;
import java.util.List;

/**
 * A component outside {@code SyncNode}, such as the daemon's control sockets, that adds its
 * warnings and queue statistics to the member's status. Methods may be called from any thread and
 * must not block.
 */
public interface StatusPart {
  /** Returns the component's current warnings. */
  List<Warning> warnings();

  /** Returns the status of the component's bounded queues. */
  List<NodeStatus.QueueStatus> queues();
}
