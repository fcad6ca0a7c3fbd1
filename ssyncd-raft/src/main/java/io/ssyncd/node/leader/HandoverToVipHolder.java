package io.ssyncd.node.leader;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.Role;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.SuccessorSelector;
import io.ssyncd.node.vip.VipWatch;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a newly elected leader hand leadership to the healthy member that holds the VIP, so that an
 * unplanned election does not move the VIP. The VIP holder is either the previous leader, which had
 * only paused, or the member that keepalived chose during the election.
 *
 * <p>While it waits for the VIP holder to respond, the new leader does two things:
 *
 * <ul>
 *   <li>It keeps restoring sessions, so that no time is lost if the VIP holder has crashed.
 *   <li>It uses a VRRP priority that is high enough to take a VIP that no host holds, but too low
 *       to preempt a serving member.
 * </ul>
 *
 * <p>Confined to the node thread.
 */
public final class HandoverToVipHolder {
  /**
   * How long a newly elected leader waits for the VIP holder to respond, so that it can hand
   * leadership to that member. This wait is in addition to the election, which takes about one
   * election timeout.
   */
  static final Duration WINDOW = Duration.ofMillis(1500);

  private static final Logger log = LoggerFactory.getLogger(HandoverToVipHolder.class);

  private final NodeConfig config;
  private final ReplicatedLog raft;
  private final ClusterMemberView members;
  private final SuccessorSelector successors;
  private final LeadershipTransferCoordinator transfers;
  private CompletableFuture<Void> transfer = CompletableFuture.completedFuture(null);
  private long transferTerm = -1;
  private long transferStartNanos;

  /**
   * Whether the member that holds the VIP is reachable and could lead. If so, a new leader allows
   * twice the usual time ({@link #WINDOW}) for handing leadership to that member.
   */
  private boolean holderReachable;

  public HandoverToVipHolder(
      NodeConfig config,
      ReplicatedLog raft,
      ClusterMemberView members,
      SuccessorSelector successors,
      LeadershipTransferCoordinator transfers) {
    this.config = config;
    this.raft = raft;
    this.members = members;
    this.successors = successors;
    this.transfers = transfers;
  }

  /** Returns whether this member leads but must not take the VIP from its holder yet. */
  public boolean mustDelayVipTakeover(PromotionState.PromotionSnapshot view, VipWatch vip) {
    Duration window = holderReachable ? WINDOW.multipliedBy(2) : WINDOW;
    Duration wait = transfer.isDone() ? window : config.promotion().deadline();
    return view.leads()
        && config.promotion().drawsAddress()
        && !vip.mayHoldVip()
        && System.nanoTime() - view.electedNanos() < wait.toNanos()
        && raft.wasElectedByFailover()
        && members.listMembers().stream().anyMatch(this::isPeerHoldingVip);
  }

  /**
   * Returns whether this member has just stepped down in favour of the VIP holder. Neither has a
   * quorum until the holder's first commit. Both would then report the same track value, and the
   * higher base priority would take the VIP.
   */
  public boolean hasJustSteppedDownForVipHolder(VipWatch vip) {
    return transferTerm >= 0
        && System.nanoTime() - transferStartNanos < config.promotion().deadline().toNanos()
        && raft.status().role() != Role.LEADER
        && !vip.mayHoldVip();
  }

  /** Starts a handover to the VIP holder if that member is healthy, at most once per term. */
  public void handOverIfVipHolderIsHealthy(
      PromotionState.PromotionSnapshot view, VipWatch vip, MemberReadiness own) {
    LogStatus status = raft.status();
    long term = status.term();
    // The view still shows this member as the leader until the node thread handles the role change.
    if (status.role() != Role.LEADER || term == transferTerm || !mustDelayVipTakeover(view, vip)) {
      holderReachable = false;
      return;
    }
    String holder = successors.findEligibleVipHolder(own).orElse(null);
    holderReachable = holder != null;
    // Hand over only if the VIP holder reports that it is a follower or is stepping down
    // (DRAINING). This excludes a crashed or paused former leader, whose last status message still
    // shows it as leading.
    NodeState state = holder == null ? null : members.state(holder);
    if (holder != null && (state == NodeState.FOLLOWER || state == NodeState.DRAINING)) {
      log.info("{} holds the VIP and can serve clients, so it should be the leader.", holder);
      transferTerm = term;
      transferStartNanos = System.nanoTime();
      transfer =
          transfers
              .transferTo(holder)
              .whenComplete(
                  (done, error) -> {
                    if (error != null) {
                      log.warn(
                          "The handover to the VIP holder {} failed, so this member stays leader"
                              + " and will take the VIP: {}",
                          holder,
                          error.toString());
                    }
                  });
    }
  }

  private boolean isPeerHoldingVip(ClusterMemberView.MemberInfo member) {
    return member.holdsVip() && !member.name().equals(config.name());
  }
}
