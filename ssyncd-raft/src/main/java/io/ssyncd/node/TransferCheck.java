package io.ssyncd.node;

import org.jspecify.annotations.Nullable;

/**
 * The decision whether a planned handover should start now; see {@link SyncNode#checkTransfer}.
 *
 * @param target the member that would lead; null if no member could
 * @param reason why to wait or to refuse; empty otherwise
 */
public record TransferCheck(@Nullable String target, Verdict verdict, String reason) {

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
