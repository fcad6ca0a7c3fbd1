package io.ssyncd.node.vip;

import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.VipWarning;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/** Counts the VIP's moves to and from this host, and warns if it flaps. Thread-safe. */
public final class VipFlapDetector {
  /** The VIP flaps if it has arrived and left twice in one window. */
  private static final int FLAP_MOVES = 4;

  private final Duration holdDown;
  private final long windowNanos;
  private final Deque<Long> recentMoves = new ArrayDeque<>();
  private boolean vipHere;
  private long moves;

  public VipFlapDetector(Duration holdDown) {
    this.holdDown = holdDown;
    this.windowNanos = Math.max(Duration.ofMinutes(1).toNanos(), 10 * holdDown.toNanos());
  }

  /**
   * @param followedLeader whether a change of leader explains a move, which is then not flapping
   */
  public synchronized void record(boolean here, boolean followedLeader, long nowNanos) {
    if (here != vipHere) {
      vipHere = here;
      moves++;
      if (!followedLeader) {
        recentMoves.addLast(nowNanos);
      }
    }
    while (recentMoves.size() > FLAP_MOVES
        || (!recentMoves.isEmpty() && nowNanos - recentMoves.getFirst() > windowNanos)) {
      recentMoves.removeFirst();
    }
  }

  public synchronized long moveCount() {
    return moves;
  }

  public synchronized @Nullable Warning warning() {
    return recentMoves.size() < FLAP_MOVES
        ? null
        : VipWarning.VIP_FLAPS.createWarning(
            "The VIP keeps moving to and from this host. Leadership follows only after the VIP"
                + " has stayed for "
                + holdDown.toMillis()
                + " ms.");
  }
}
