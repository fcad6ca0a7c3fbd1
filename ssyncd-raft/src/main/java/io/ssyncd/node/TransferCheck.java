package io.ssyncd.node;

import org.jspecify.annotations.Nullable;

/**
 * The decision whether a planned handover should start now; see {@link SyncNode#checkTransfer}.
 *
 * @param target the member that would lead; null if no member could
 * @param reason why to wait or to refuse; empty otherwise
 */
public record TransferCheck(@Nullable String target, Verdict verdict, String reason) {

  /** What the caller should do. */
  public enum Verdict {
    /** The target is at least as ready as the leader, or it already has the clients. */
    PROCEED,
    /** The target is catching up. Check again shortly. */
    WAIT,
    /** The handover would interrupt service or lose state that the leader has. */
    REFUSE
  }
}
