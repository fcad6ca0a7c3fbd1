package io.ssyncd.node.leader;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * Decides how long the VIP must stay on this host before leadership follows it.
 *
 * <p>Normally a short settle time is enough to ignore the moments in which two keepalived instances
 * are both MASTER. A VIP that returns soon after it left must stay for the longer hold-down time,
 * so that a flapping VIP moves leadership only once.
 *
 * <p>Times come from {@link System#nanoTime}. Not thread-safe.
 */
final class VipHoldDownTimer {
  /**
   * The VIP counts as flapping after this many moves in one window, which means that it arrived and
   * left twice.
   */
  static final int FLAP_THRESHOLD = 4;

  private static final Duration MIN_FLAP_WINDOW = Duration.ofMinutes(1);

  private final long settle;
  private final long holdDown;
  private final long window;
  private final Deque<Long> recentMoveTimes = new ArrayDeque<>();
  private boolean vipHere;
  private long arrivedNanos;
  private @Nullable Long leftNanos;
  private long requiredStayNanos;
  private long moves;

  /**
   * Creates a tracker that initially assumes that the VIP is on another host.
   *
   * @param settle how long the VIP must normally stay on this host before this member requests
   *     leadership
   * @param holdDown if the VIP returns to this host less than {@code holdDown} after leaving, it
   *     must stay at least this long before this member requests leadership
   */
  VipHoldDownTimer(Duration settle, Duration holdDown) {
    this.settle = settle.toNanos();
    this.holdDown = holdDown.toNanos();
    Duration ten = holdDown.multipliedBy(10);
    this.window = (ten.compareTo(MIN_FLAP_WINDOW) > 0 ? ten : MIN_FLAP_WINDOW).toNanos();
  }

  /**
   * Records whether the VIP is on this host.
   *
   * @param causedByLeaderChange whether a change of leader explains the VIP's move; such a move
   *     does not count as flapping
   */
  void recordVipLocation(boolean vipIsOnThisHost, boolean causedByLeaderChange, long nowNanos) {
    while (!recentMoveTimes.isEmpty() && nowNanos - recentMoveTimes.getFirst() > window) {
      recentMoveTimes.removeFirst();
    }
    if (vipIsOnThisHost == vipHere) {
      return;
    }
    if (vipIsOnThisHost) {
      boolean wasAbsentLongEnough = leftNanos == null || nowNanos - leftNanos >= holdDown;
      requiredStayNanos = wasAbsentLongEnough ? settle : Math.max(settle, holdDown);
      arrivedNanos = nowNanos;
    } else if (nowNanos - arrivedNanos >= settle) {
      leftNanos = nowNanos;
    }
    vipHere = vipIsOnThisHost;
    moves++;
    if (!causedByLeaderChange) {
      recentMoveTimes.addLast(nowNanos);
    }
    if (recentMoveTimes.size() > FLAP_THRESHOLD) {
      recentMoveTimes.removeFirst();
    }
  }

  /** Returns whether the VIP has been on this host long enough for leadership to follow it. */
  boolean hasHoldDownElapsed(long nowNanos) {
    return vipHere && nowNanos - arrivedNanos >= requiredStayNanos;
  }

  /** Returns whether the VIP has recently moved to and from this host several times. */
  boolean isFlapping() {
    return recentMoveTimes.size() >= FLAP_THRESHOLD;
  }

  /** Returns how often the VIP has arrived at or left this host. */
  long vipMoveCount() {
    return moves;
  }
}
