package io.ssyncd.node.leader;

import io.ssyncd.log.Audience;
import io.ssyncd.log.LogMember;
import io.ssyncd.log.LogStatus;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.Role;
import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.FarmHealth;
import io.ssyncd.node.members.SuccessorSelector;
import io.ssyncd.node.readiness.HandoverPolicy;
import io.ssyncd.node.readiness.MemberReadinessRanking;
import io.ssyncd.node.service.ClusterServiceRegistry;
import io.ssyncd.node.warning.ClusterWarning;
import io.ssyncd.node.warning.PoundWarning;
import io.ssyncd.node.warning.VipWarning;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts leadership transfers (Ongaro's dissertation, section 3.10). An operator can request one
 * from any thread. The node thread automatically moves leadership away from a witness, a member in
 * maintenance mode or a leader that is not ready, and towards the VIP holder.
 */
public final class LeadershipTransferCoordinator {
  private static final Logger log = LoggerFactory.getLogger(LeadershipTransferCoordinator.class);

  /**
   * The delay before this member first repeats a failed request to become the leader. It is short,
   * because such a request often fails during an election, and this host's new sessions are not
   * replicated until one succeeds.
   */
  private static final Duration INITIAL_RETRY_DELAY = Duration.ofMillis(250);

  /**
   * For this long after startup, a missing connection to Pound does not indicate a fault, because
   * ssyncd may still be connecting.
   */
  private static final Duration STARTUP_GRACE_PERIOD = Duration.ofSeconds(3);

  /** An automatic handover may end an outage, so it waits only briefly for its preparation. */
  private static final Duration MAX_PREPARATION_TIME = Duration.ofMillis(500);

  private final NodeTuning tuning;
  private final boolean witness;
  private final Audience audience;
  private final boolean vipFollowsLeader;

  /**
   * How long another member must hold the VIP before this leader hands leadership to it. The time
   * starts only after this leader has restored the records to Pound and the kernel.
   */
  private final Duration holdDown;

  private final NodeLoop loop;
  private final ReplicatedLog raft;
  private final ClusterMemberView members;
  private final SuccessorSelector successors;
  private final HandoverPolicy policy;
  private final ClusterServiceRegistry services;
  private final HandoverPreparation preparation;
  private final Backoff retryBackoff;
  private boolean transferInProgress;
  private long vipHolderSinceNanos;
  private @Nullable String vipHolder;
  private long notBefore = System.nanoTime();
  private volatile @Nullable Warning warning;
  private volatile MemberReadiness own = MemberReadiness.of(Map.of());
  private final long begunNanos = System.nanoTime();
  private volatile boolean otherMemberServesMore;
  private volatile @Nullable String betterLeader;
  private volatile @Nullable Warning noEventsWarning;

  public LeadershipTransferCoordinator(
      NodeConfig config,
      NodeTuning tuning,
      NodeLoop loop,
      ReplicatedLog raft,
      ClusterMemberView members,
      SuccessorSelector successors,
      ClusterServiceRegistry services,
      HandoverPreparation preparation) {
    this.preparation = preparation;
    this.services = services;
    this.tuning = tuning;
    this.witness = config.witness();
    this.audience = config.log().audience();
    this.vipFollowsLeader = config.promotion().drawsAddress();
    this.holdDown = config.promotion().following().holdDown();
    this.loop = loop;
    this.raft = raft;
    this.members = members;
    this.successors = successors;
    this.policy =
        new HandoverPolicy(
            tuning.memberStatusMaxAge(), tuning.transferPause(), vipFollowsLeader, begunNanos);
    this.retryBackoff = new Backoff(INITIAL_RETRY_DELAY, tuning.transferPause());
  }

  public @Nullable Warning warning() {
    return warning;
  }

  public @Nullable Warning missingPoundEventsWarning() {
    return noEventsWarning;
  }

  /** Returns whether another member could serve everything that this host serves, and more. */
  public boolean canAnotherMemberServeMoreClients() {
    return otherMemberServesMore;
  }

  /**
   * Returns the better-prepared member to which this member would hand over leadership, or null if
   * it would stay leader.
   */
  public @Nullable String preferredHandoverTarget() {
    return betterLeader;
  }

  /** Returns whether a handover to a better member is running or can start within a second. */
  public boolean isHandoverRunningOrAboutToStart() {
    return betterLeader != null
        && (transferInProgress || notBefore - System.nanoTime() <= Readiness.MAX_DELAY.toNanos());
  }

  /**
   * Transfers leadership to the named member, or to the best successor if the name is null.
   * Thread-safe.
   */
  public CompletableFuture<Void> transferTo(@Nullable String member) {
    if (member == null) {
      Optional<String> best = successors.findBestSuccessor();
      if (best.isEmpty()) {
        return failWithLogUnavailable("no other member that could become leader is reachable");
      }
      // If the VIP follows the leader, refuse a successor that would leave more clients unserved
      // than this member does. That successor would find this member better prepared, and would
      // hand leadership straight back. If the VIP does not follow the leader, accept the successor,
      // because its proxy may be configured to start only when it becomes leader.
      MemberReadiness its =
          members.find(best.get()).map(ClusterMemberView.MemberInfo::readiness).orElse(own);
      if (vipFollowsLeader
          && raft.status().role() == Role.LEADER
          && MemberReadinessRanking.hasFewerOutages(own, its)) {
        return failWithLogUnavailable(
            best.get() + " cannot serve clients (" + its.describe() + ")");
      }
      return services.transferLeadershipAndNotifyServices(raft, best.get());
    }
    Optional<LogMember> successor =
        raft.members().stream().filter(one -> one.name().equals(member)).findFirst();
    if (successor.isEmpty() || successor.get().witness()) {
      return CompletableFuture.failedFuture(
          new IllegalArgumentException(
              successor.isEmpty()
                  ? "The cluster has no member named " + member + "."
                  : member + " is a witness and cannot take over as leader."));
    }
    if (members.isInMaintenanceMode(member)) {
      return CompletableFuture.failedFuture(
          new LogUnavailableException(
              member
                  + " is in maintenance mode. "
                  + audience.choose(
                      "Run ssyncdctl maintenance off", "Call node().takeOutOfService(false)")
                  + " on that member first."));
    }
    return services.transferLeadershipAndNotifyServices(raft, member);
  }

  private static CompletableFuture<Void> failWithLogUnavailable(String why) {
    return CompletableFuture.failedFuture(new LogUnavailableException(why));
  }

  /**
   * Moves leadership away from a witness or a member in maintenance mode, or warns if there is no
   * successor.
   *
   * @param isLeader whether this member is currently the leader
   */
  public void handOverIfLeader(boolean isLeader) {
    if (!isLeader) {
      warning = null;
    } else {
      transferToBestSuccessor();
    }
  }

  /**
   * Transfers leadership to the best successor, or warns if there is none. Does nothing during a
   * transfer and the pause that follows it.
   */
  void transferToBestSuccessor() {
    if (!transferInProgress && System.nanoTime() - notBefore >= 0) {
      Optional<String> successor = successors.findBestSuccessor();
      if (successor.isPresent()) {
        startTransfer(successor.get(), tuning.transferPause());
      } else {
        warning =
            witness
                ? ClusterWarning.WITNESS_LEADS.createWarning(
                    "This witness is the leader, and no balancer is reachable to take over. No"
                        + " sessions are replicated.")
                : ClusterWarning.OUT_OF_SERVICE.createWarning(
                    "This member is in maintenance mode, but remains leader because no other member"
                        + " can take over. No member serves clients.");
      }
    }
  }

  /**
   * Transfers leadership to the member that holds the VIP, once that member has held it for the
   * hold-down time.
   *
   * @param leadsWithoutVip whether this member is the leader and has finished restoring the records
   *     to Pound and the kernel, but does not hold the VIP
   */
  public void handOverToVipHolderAfterHoldDown(
      boolean leadsWithoutVip, MemberReadiness ownReadiness) {
    if (!leadsWithoutVip) {
      vipHolder = null;
      warning = null;
      return;
    }
    long now = System.nanoTime();
    String holder = successors.findEligibleVipHolder(ownReadiness).orElse(null);
    if (holder == null || !holder.equals(vipHolder)) {
      vipHolder = holder;
      vipHolderSinceNanos = now;
    }
    warning =
        VipWarning.VIP_ELSEWHERE.createWarning(
            "This member is the leader but does not hold the VIP, so new sessions are not"
                + " replicated. "
                + (holder == null
                    ? "No other eligible member holds the VIP."
                    : holder + " holds the VIP."));
    if (holder != null
        && !transferInProgress
        && now - vipHolderSinceNanos >= holdDown.toNanos()
        && now - notBefore >= 0) {
      startTransfer(holder, tuning.transferPause());
    }
  }

  /**
   * Transfers leadership to a better-prepared member if this member is the leader and is not ready
   * to serve clients.
   */
  public void handOverIfNotReady(boolean isLeader, MemberReadiness readiness) {
    long now = System.nanoTime();
    own = readiness;
    policy.recordOwnReadinessAndRole(readiness, isLeader, now);
    if (readiness.resourcesWithProblems().isEmpty()) {
      otherMemberServesMore = false;
      betterLeader = null;
      noEventsWarning = null;
      return;
    }
    LogStatus status = raft.status();
    betterLeader =
        successors
            .findBestSuccessorMatching(policy::wouldHandOverIfProblemsPersist, status)
            .orElse(null);
    otherMemberServesMore =
        now - begunNanos >= STARTUP_GRACE_PERIOD.toNanos()
            && successors.hasAcceptableSuccessor(policy::wouldHandoverEndPersistentOutage);
    String successor =
        isLeader
            ? successors.findBestSuccessorMatching(policy::shouldHandOverNowTo, status).orElse(null)
            : null;
    updateMissingPoundEventsWarning(
        isLeader
            ? FarmHealth.of(readiness).farmsWithProblem(FarmHealth.FarmProblemType.DEAF)
            : List.of());
    if (successor != null && !transferInProgress && now - notBefore >= 0) {
      log.warn(
          "This leader is not ready to serve clients ({}). {} is better prepared to lead.",
          readiness.describe(),
          successor);
      startTransfer(successor, policy.startHandoverBackoff(), retryBackoff.nextDelay());
    }
  }

  /**
   * Records this member's readiness without starting a leadership transfer, even if this member is
   * the leader.
   */
  public void recordLocalReadiness(MemberReadiness readiness) {
    handOverIfNotReady(/* isLeader= */ false, readiness);
  }

  private void updateMissingPoundEventsWarning(List<String> farms) {
    if (farms.isEmpty()) {
      noEventsWarning = null;
      return;
    }
    String successor = betterLeader;
    Warning found =
        PoundWarning.DEAF_LEADS.createWarning(
            "This member is the leader, but the Pound of "
                + String.join(", ", farms)
                + " sends no session events, so its sessions are not replicated. "
                + (successor == null
                    ? "No other member is better prepared to lead."
                    : successor + " will take over."));
    if (!found.equals(noEventsWarning)) {
      log.warn("{}", found.text());
    }
    noEventsWarning = found;
  }

  /**
   * Requests a leadership transfer to this member, unless a transfer is running or the delay after
   * the last attempt has not passed. Failed requests back off exponentially.
   */
  void requestLeadership(String self, String why, Duration minDelayBeforeNextTransfer) {
    if (!transferInProgress && System.nanoTime() - notBefore >= 0) {
      log.info("Requesting leadership because {}.", why);
      startTransfer(self, minDelayBeforeNextTransfer, retryBackoff.nextDelay());
    }
  }

  private void startTransfer(String successor, Duration minDelayBeforeNextTransfer) {
    startTransfer(successor, minDelayBeforeNextTransfer, minDelayBeforeNextTransfer);
  }

  private void startTransfer(
      String successor, Duration minDelayBeforeNextTransfer, Duration retryDelayAfterFailure) {
    transferInProgress = true;
    notBefore = System.nanoTime() + minDelayBeforeNextTransfer.toNanos();
    log.info("Handing leadership over to {}.", successor);
    var unused =
        preparation
            .prepareIfLeader()
            .completeOnTimeout(null, MAX_PREPARATION_TIME.toMillis(), TimeUnit.MILLISECONDS)
            .thenCompose(prepared -> raft.transfer(successor))
            .whenComplete(
                (done, error) ->
                    loop.execute(
                        () -> {
                          transferInProgress = false;
                          if (error == null) {
                            retryBackoff.reset();
                          } else {
                            notBefore = System.nanoTime() + retryDelayAfterFailure.toNanos();
                            log.warn(
                                "The leadership transfer to {} failed: {}",
                                successor,
                                error.toString());
                          }
                        }));
  }
}
