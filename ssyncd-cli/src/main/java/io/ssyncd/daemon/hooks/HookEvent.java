package io.ssyncd.daemon.hooks;

import io.ssyncd.node.NodeState;
import io.ssyncd.node.internal.NodeChange;
import java.util.Locale;

/**
 * The events that can trigger a hook. Each event has a key in the configuration section {@code
 * hooks}.
 */
public enum HookEvent {
  FOLLOWER("when this member becomes a follower, including at startup"),
  ELECTED("when this member is elected leader"),
  CAUGHT_UP("when this member, as the new leader, has applied all committed log entries"),
  WRITING(
      "when this member, as the new leader, starts to write the replicated sessions to the proxies"
          + " and the kernel"),
  VERIFIED(
      "when this member, as the new leader, has finished writing the replicated sessions to the"
          + " proxies and the kernel"),
  INGESTING(
      "when this member, as the new leader, starts to replicate the session changes from its own"
          + " proxy and kernel"),
  DRAINING("when this member stops being the Raft leader, including when its daemon is stopped"),
  QUORUM_LOST(
      "when this member has had no quorum for four election timeouts, and for at least 2 s"),
  QUORUM_BACK("when this member first reaches a quorum, and whenever it regains one"),
  ANY(
      "whenever this member changes its role or enters the next step of becoming leader, or gains"
          + " or loses the quorum"),
  DATA_LIVE(
      "when a dataset becomes writable on this member as the new leader, so that the services that"
          + " write to it can start");

  private final String occasion;

  HookEvent(String occasion) {
    this.occasion = occasion;
  }

  /** Returns the description of the event's key in the configuration reference. */
  public String helpText() {
    return "Runs " + occasion + ".";
  }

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
