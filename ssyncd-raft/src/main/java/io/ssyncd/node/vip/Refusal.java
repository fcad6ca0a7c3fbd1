package io.ssyncd.node.vip;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether keepalived would keep the VIP off this host regardless of the track file. Each
 * cause must persist for a while, so that a reload or a busy keepalived does not move leadership.
 * Used on the node's thread.
 */
final class Refusal {
  static final String NOT_RUNNING = "keepalived is not running";
  static final String FAULT =
      "keepalived is in FAULT because an interface, process or script that it tracks has failed";
  static final String LOWEST_PRIORITY =
      "keepalived has dropped to priority 1 because a check that it tracks has failed";

  /**
   * How long a host problem must last. This exceeds a reload of keepalived or the restart of its
   * VRRP child.
   */
  static final Duration HOST_PATIENCE = Duration.ofSeconds(1);

  /**
   * How long a FAULT state or priority 1 must last. This exceeds the time keepalived needs to read
   * the track file and repeat a one-second check.
   */
  static final Duration STATE_PATIENCE = Duration.ofSeconds(2);

  /**
   * How long an observed priority of 1 is remembered. With a base priority of 51 or less, the track
   * value -50 itself yields priority 1 and hides whether the failed check has recovered.
   */
  static final Duration REMEMBERED = Duration.ofMinutes(1);

  private final VrrpStates states;
  private final boolean usesPriority;
  private final Persistence host = new Persistence(HOST_PATIENCE);
  private final Persistence fault = new Persistence(STATE_PATIENCE);
  private final Persistence lowest = new Persistence(STATE_PATIENCE);
  private @Nullable Long lowestSeenNanos;
  private boolean faulted;

  /**
   * @param usesPriority whether VRRP priority 1 counts as unable to take the VIP; true if the VIP
   *     follows the leader
   */
  Refusal(VrrpStates states, boolean usesPriority) {
    this.states = states;
    this.usesPriority = usesPriority;
  }

  /**
   * Returns why this host cannot get the VIP, or null if no problem is known.
   *
   * @param told the value in the track file
   * @param obstacle the result of {@link HostObstacles}
   */
  @Nullable String reason(int told, @Nullable String obstacle, long nowNanos) {
    String stopped = states.allIn(VrrpState.STOP) ? NOT_RUNNING : null;
    String known = obstacle != null ? obstacle : stopped;
    boolean blocked = host.update(known != null, nowNanos);
    boolean unexplained = known == null && told > TrackFile.KEEP_AWAY;
    faulted = fault.update(unexplained && states.allIn(VrrpState.FAULT, VrrpState.STOP), nowNanos);
    if (!usesPriority || !states.allLeast()) {
      lowestSeenNanos = null;
    } else if (told != TrackFile.OUTDONE) {
      lowestSeenNanos = nowNanos;
    }
    boolean isLowest = lowestSeenNanos != null && nowNanos - lowestSeenNanos < REMEMBERED.toNanos();
    boolean outranked = lowest.update(isLowest, nowNanos);
    if (blocked) {
      return known;
    }
    return faulted ? FAULT : outranked ? LOWEST_PRIORITY : null;
  }

  /**
   * Returns whether keepalived is in FAULT for a reason other than the track file. The track file
   * must then not force FAULT too, or keepalived could never report its recovery.
   */
  boolean isFaulted() {
    return faulted;
  }

  /** Tells whether a condition has held without interruption for a given time. */
  private static final class Persistence {
    private final Duration patience;
    private @Nullable Long sinceNanos;

    Persistence(Duration patience) {
      this.patience = patience;
    }

    boolean update(boolean holds, long nowNanos) {
      long since = sinceNanos == null ? nowNanos : sinceNanos;
      sinceNanos = holds ? since : null;
      return holds && nowNanos - since >= patience.toNanos();
    }
  }
}
