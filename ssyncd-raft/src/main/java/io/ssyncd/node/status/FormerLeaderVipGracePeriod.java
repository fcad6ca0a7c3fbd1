package io.ssyncd.node.status;

import io.ssyncd.node.Readiness;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Decides how long a former leader keeps its high VRRP priority, and thus the VIP, after stepping
 * down. Without this delay, its priority would drop before the new leader's priority rises.
 * keepalived would then move the VIP to a third member or, with {@code promotion.gate = strict},
 * remove it from all hosts. Confined to the node thread.
 */
final class FormerLeaderVipGracePeriod {
  /**
   * How long a former leader keeps the VIP after the new leader has restored all sessions. During
   * this time, the new leader's keepalived should preempt the VIP, which takes less than four
   * advertisement intervals.
   *
   * <p>With slower advertisements or {@code nopreempt}, the VIP moves only when the former leader
   * gives it up after this timeout. The new leader already has the highest VRRP priority by then.
   */
  static final Duration PREEMPTION_TIMEOUT = Duration.ofMillis(1500);

  /** Where the VIP is, as far as this member knows. */
  enum VipLocation {
    HERE,
    ELSEWHERE,
    UNKNOWN
  }

  private final Duration limit;
  private boolean served;
  private @Nullable Long sinceNanos;
  private @Nullable Long promotedNanos;

  /**
   * @param deadline the setting {@code promotion.deadline}, after which a new leader takes the VIP
   *     even if it has not restored all sessions
   */
  FormerLeaderVipGracePeriod(Duration deadline) {
    this.limit = deadline.plus(PREEMPTION_TIMEOUT);
  }

  Duration maxTimeToKeepVipAfterStepDown() {
    return limit;
  }

  /**
   * Records that this member is able to hold the VIP, so that it may keep the VIP briefly if it
   * later steps down as leader. Call whenever this member's VRRP priority is high enough to hold
   * the VIP.
   */
  void allowKeepingVipAfterStepDown() {
    served = true;
    sinceNanos = null;
    promotedNanos = null;
  }

  /**
   * Returns whether this former leader should keep the VIP until its successor takes over.
   *
   * @param canServe false if this host cannot serve clients, which limits the wait to {@link
   *     Readiness#MAX_DELAY}
   * @param successorPromoted whether another member is the leader and has restored the sessions to
   *     its proxy and kernel
   */
  boolean shouldKeepVip(
      VipLocation vip, boolean canServe, boolean successorPromoted, long nowNanos) {
    long since = sinceNanos == null ? nowNanos : sinceNanos;
    long promoted = promotedNanos == null ? nowNanos : promotedNanos;
    sinceNanos = since;
    promotedNanos = successorPromoted ? promoted : null;
    boolean expired = nowNanos - since >= (canServe ? limit : Readiness.MAX_DELAY).toNanos();
    boolean preempted =
        successorPromoted
            && (vip == VipLocation.UNKNOWN || nowNanos - promoted >= PREEMPTION_TIMEOUT.toNanos());
    served &= vip != VipLocation.ELSEWHERE && !expired && !preempted;
    return served;
  }
}
