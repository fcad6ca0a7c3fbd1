package io.ssyncd.node.leader;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * Debounces VIP moves before leadership follows them. Normally the VIP must stay for a short settle
 * time, which hides keepalived's brief double masters. A VIP that returns soon after it left must
 * stay for the hold-down time, so that a flapping VIP moves leadership only once.
 *
 * <p>Times come from {@link System#nanoTime}. Not thread-safe.
 */
final class HoldDown {
  /**
   * The VIP counts as flapping after this many moves in one window, which means that it arrived and
   * left twice.
   */
  static final int FLAPS = 4;

  private static final Duration LEAST_WINDOW = Duration.ofMinutes(1);

  private final long settle;
  private final long holdDown;
  private final long window;
  private final Deque<Long> lately = new ArrayDeque<>();
  private boolean here;
  private long cameAt;
  private @Nullable Long leftAt;
  private long wait;
  private long moves;

  /**
   * Creates a tracker that assumes the VIP is on another host.
   *
   * @param settle how long a newly arrived VIP must stay
   * @param holdDown how long the VIP must stay if it left this host less than this time ago
   */
  HoldDown(Duration settle, Duration holdDown) {
    this.settle = settle.toNanos();
    this.holdDown = holdDown.toNanos();
    Duration ten = holdDown.multipliedBy(10);
    this.window = (ten.compareTo(LEAST_WINDOW) > 0 ? ten : LEAST_WINDOW).toNanos();
  }

  /** Records whether the VIP is on this host. An expected move does not count as flapping. */
  void look(boolean isHere, boolean expected, long now) {
    while (!lately.isEmpty() && now - lately.getFirst() > window) {
      lately.removeFirst();
    }
    if (isHere == here) {
      return;
    }
    if (isHere) {
      boolean calm = leftAt == null || now - leftAt >= holdDown;
      wait = calm ? settle : Math.max(settle, holdDown);
      cameAt = now;
    } else if (now - cameAt >= settle) {
      leftAt = now;
    }
    here = isHere;
    moves++;
    if (!expected) {
      lately.addLast(now);
    }
    if (lately.size() > FLAPS) {
      lately.removeFirst();
    }
  }

  /** Returns whether the VIP has been on this host long enough for leadership to follow it. */
  boolean isFollowed(long now) {
    return here && now - cameAt >= wait;
  }

  /** Returns whether the VIP has recently moved to and from this host several times. */
  boolean flaps() {
    return lately.size() >= FLAPS;
  }

  /** Returns how often the VIP has arrived at or left this host. */
  long moves() {
    return moves;
  }
}
