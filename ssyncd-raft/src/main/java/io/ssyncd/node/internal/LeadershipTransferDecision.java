package io.ssyncd.node.internal;

import org.jspecify.annotations.Nullable;

/**
 * The result of {@code SyncNode#checkLeadershipTransfer}: whether a planned leadership transfer
 * should start now.
 *
 * @param target the member that would become leader; null if no member is eligible
 * @param reason why the transfer must wait or is refused; empty if it may start
 */
public record LeadershipTransferDecision(@Nullable String target, Verdict verdict, String reason) {

  /** Whether the caller should start, postpone or refuse the leadership transfer. */
  public enum Verdict {
    /**
     * The transfer may start, because the target is at least as ready as the leader or already
     * receives the client traffic.
     */
    PROCEED,
    /** The target is catching up. Check again shortly. */
    WAIT,
    /** The handover would interrupt service or lose state that the leader has. */
    REFUSE
  }
}
