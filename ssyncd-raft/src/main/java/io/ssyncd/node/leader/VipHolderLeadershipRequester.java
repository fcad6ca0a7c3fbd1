package io.ssyncd.node.leader;

import io.ssyncd.log.LogStatus;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.vip.LocalVipMonitor;
import io.ssyncd.node.warning.VipWarning;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Requests leadership while this host holds the VIP. If the VIP is flapping, it must first stay on
 * this host for the hold-down time. Confined to the node thread, except for the getters.
 */
public final class VipHolderLeadershipRequester {
  private final boolean enabled;
  private final String self;
  private final Duration holdDownTime;
  private final LeadershipTransferCoordinator transfers;
  private final VipHoldDownTimer holdDown;
  private final LocalVipMonitor vipMonitor;
  private boolean ledAtLastTick;

  /**
   * The first poll for the VIP after this member lost leadership. The new leader may have noticed
   * the VIP's move first, and an outdated location would make this member take leadership back.
   */
  private CompletableFuture<Void> pollAfterStepDown = CompletableFuture.completedFuture(null);

  private volatile long moves;
  private volatile @Nullable Warning warning;

  public VipHolderLeadershipRequester(
      NodeConfig config,
      NodeTuning tuning,
      LeadershipTransferCoordinator transfers,
      LocalVipMonitor vipMonitor) {
    NodeConfig.Following following = config.promotion().following();
    this.enabled = following.leadership() && !config.witness();
    this.self = config.name();
    this.holdDownTime = following.holdDown();
    this.transfers = transfers;
    this.vipMonitor = vipMonitor;
    this.holdDown = new VipHoldDownTimer(tuning.vipSettleTime(), following.holdDown());
  }

  public @Nullable Warning warning() {
    return warning;
  }

  /** Returns how often the VIP has arrived at or left this host. */
  public long vipMoveCount() {
    return moves;
  }

  /**
   * Requests leadership if the VIP has stayed here long enough. Call several times a second, and
   * when the VIP moves.
   */
  public void tick(LogStatus status) {
    long now = System.nanoTime();
    boolean leads = self.equals(status.leader());
    if (ledAtLastTick && !leads) {
      pollAfterStepDown = vipMonitor.pollNow();
    }
    ledAtLastTick = leads;
    // This must be read before the location, because the poll runs on another thread.
    boolean isLocationCurrent = pollAfterStepDown.isDone();
    // Ignore the VIP if keepalived was killed: the address then stays on the interface, although
    // traffic goes to another host.
    boolean holdsVip =
        vipMonitor.vipWatch().holdsVip() && !vipMonitor.isKeepalivedUnexpectedlyStopped();
    // If the VIP is configured to follow the leader, it is expected to arrive when this member
    // leads and to leave when another member leads. Such a move does not count as flapping.
    boolean expected = !enabled && (holdsVip ? leads : isFollowerWithQuorum(status));
    holdDown.recordVipLocation(holdsVip, expected, now);
    moves = holdDown.vipMoveCount();
    warning =
        holdDown.isFlapping()
            ? VipWarning.VIP_FLAPS.createWarning(
                "The VIP keeps moving to and from this host. Leadership follows only after the VIP"
                    + " has stayed for "
                    + holdDownTime.toMillis()
                    + " ms.")
            : null;
    if (enabled
        && isLocationCurrent
        && holdDown.hasHoldDownElapsed(now)
        && isFollowerWithQuorum(status)) {
      transfers.requestLeadership(self, "this member holds the VIP", holdDownTime);
    }
  }

  private boolean isFollowerWithQuorum(LogStatus status) {
    String leader = status.leader();
    return status.quorum() && leader != null && !leader.equals(self);
  }
}
