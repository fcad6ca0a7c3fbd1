package io.ssyncd.node;

import java.util.List;

/**
 * An additional component whose warnings and queues appear in the member's status. Methods may be
 * called from any thread and must not block.
 */
public interface StatusPart {
  /** Returns the component's current warnings. */
  List<Warning> warnings();

  /** Returns the status of the component's bounded queues. */
  List<NodeStatus.QueueStatus> queues();
}
