package io.ssyncd.source.pair;

import java.time.Duration;

/**
 * Detects the end of the initial dump from the legacy master (the C++ ssyncd). The protocol has no
 * end marker.
 *
 * <p>The master sends all xt_recent entries, then all sessions, and then live changes. The dump has
 * ended when a frame arrives that cannot be part of a dump, or when nothing arrives for {@link
 * #QUIET}.
 *
 * <p>The dump never counts as ended during the first {@link #QUIET} after it was requested. The
 * master may take 0.6 s to notice the request, and the live changes that it sends meanwhile would
 * look like the end of the dump.
 *
 * <p>Not thread-safe.
 */
public final class DumpEnd {
  /** The dump is considered complete if no frame arrives for this long. */
  static final Duration QUIET = Duration.ofSeconds(3);

  /** The way in which the end of the dump was detected. */
  public enum How {
    NOT_YET,
    /** The dump counts as ended because no frame arrived for {@link DumpEnd#QUIET}. */
    QUIET,
    /**
     * The dump ended because the legacy master sent a live change, which cannot be part of a dump.
     */
    NEWS
  }

  private final long quietNanos;
  private long requestedNanos;
  private long lastFrameNanos;
  private boolean sessionsSeen;
  private How endReason = How.NOT_YET;

  DumpEnd(Duration quiet) {
    this.quietNanos = quiet.toNanos();
  }

  /** Resets the detector when a new dump is requested. */
  void onDumpRequested(long nanos) {
    requestedNanos = nanos;
    lastFrameNanos = nanos;
    sessionsSeen = false;
    endReason = How.NOT_YET;
  }

  void onFrame(PairFrame frame, long nanos) {
    lastFrameNanos = nanos;
    if (endReason == How.NOT_YET
        && !mayBePartOfInitialDump(frame)
        && nanos - requestedNanos >= quietNanos) {
      endReason = How.NEWS;
    }
  }

  private boolean mayBePartOfInitialDump(PairFrame frame) {
    if (frame instanceof PairFrame.Session session) {
      sessionsSeen = true;
      return session.added();
    }
    if (frame instanceof PairFrame.Entry) {
      return !sessionsSeen;
    }
    return frame instanceof PairFrame.Refused || frame instanceof PairFrame.Other;
  }

  /**
   * Marks the legacy master's dump as ended if no frame has arrived for the configured time.
   * Returns how the dump ended, or {@code NOT_YET} if it is still running.
   */
  How endDumpIfQuietPeriodElapsed(long nowNanos) {
    if (endReason == How.NOT_YET && nowNanos - lastFrameNanos >= quietNanos) {
      endReason = How.QUIET;
    }
    return endReason;
  }

  How endReason() {
    return endReason;
  }
}
