package io.ssyncd.daemon.hooks;

import io.ssyncd.node.NodeChange;
import io.ssyncd.node.NodeState;
import java.util.Locale;

/**
 * The events that can trigger a hook. Each event has a key in the configuration section {@code
 * hooks}.
 */
public enum HookEvent {
  /** This member became a follower, at startup or after giving up leadership. */
  FOLLOWER,
  /** This member was elected leader. */
  ELECTED,
  /** The new leader has applied all committed log entries. */
  CAUGHT_UP,
  /** The new leader has started to write the replicated records to the proxies and the kernel. */
  WRITING,
  /** The new leader has finished writing the replicated records to the proxies and the kernel. */
  VERIFIED,
  /** The leader has started to replicate changes from its local proxies and kernel. */
  INGESTING,
  /** This member is no longer the leader and is stopping its leader tasks. */
  DRAINING,
  /** This member can no longer reach a quorum. */
  QUORUM_LOST,
  /** This member has reached a quorum, for the first time or after a loss. */
  QUORUM_BACK,
  /**
   * The catch-all event. It occurs whenever the member changes state, loses the quorum or reaches a
   * quorum.
   */
  ANY,
  /**
   * A dataset became writable on this member, so the applications that write to the dataset may
   * start.
   */
  DATA_LIVE;

  /** Returns the constant's name in lower case with hyphens, such as {@code quorum-lost}. */
  public String configKey() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  static HookEvent forNodeChange(NodeChange change) {
    return switch (change.what()) {
      case QUORUM_LOST -> QUORUM_LOST;
      case QUORUM_BACK -> QUORUM_BACK;
      case STATE -> forNodeState(change.state());
    };
  }

  private static HookEvent forNodeState(NodeState state) {
    return switch (state) {
      case FOLLOWER -> FOLLOWER;
      case ELECTED -> ELECTED;
      case CAUGHT_UP -> CAUGHT_UP;
      case WRITING -> WRITING;
      case VERIFIED -> VERIFIED;
      case INGESTING -> INGESTING;
      case DRAINING -> DRAINING;
    };
  }
}
