package io.ssyncd.node.lifecycle;

import io.ssyncd.log.Entry;
import io.ssyncd.log.LogStatus;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.Role;
import io.ssyncd.log.concurrent.AdaptiveTicker;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.Warning;
import io.ssyncd.node.feed.LeaderFeeds;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.SinkState;
import io.ssyncd.node.leader.LeaderPromotion;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.MemberStatusMessage;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.node.warning.ClusterWarning;
import io.ssyncd.session.Bytes;
import io.ssyncd.table.TableListener;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Drives a member's components: runs their periodic tasks, and dispatches events from the Raft log,
 * the replicated state and the VIP monitor.
 *
 * <p>A member is idle while it is ready, has a quorum, and receives no event. It then evaluates its
 * state only twice a second, to collect the results of the readiness checks and the status messages
 * of the other members.
 */
public final class NodeEventDispatcher {
  private static final Duration FEED_REOPEN_INTERVAL = Duration.ofSeconds(30);

  private static final Logger log = LoggerFactory.getLogger(NodeEventDispatcher.class);

  private final MemberRuntime runtime;
  private final NodeComponents components;
  private volatile @Nullable AdaptiveTicker ticker;
  private long nextStatusRefreshNanos;
  private boolean leaseCheckScheduled;
  private boolean hadQuorumAtLastTick;
  private volatile @Nullable Warning haltWarning;
  private String lastLeader = "";
  private boolean closing;
  private volatile long tickedNanos;

  NodeEventDispatcher(MemberRuntime runtime, NodeComponents components) {
    this.runtime = runtime;
    this.nextStatusRefreshNanos = runtime.nanoTime();
    this.tickedNanos = runtime.nanoTime();
    this.components = components;
  }

  /**
   * Registers the listeners and request handlers. Call before the Raft log starts, so that no entry
   * is missed.
   */
  public void initializeBeforeRaftLogStarts() {
    components.table.onApplied(
        new ClusterChangeListener(components.threads.node(), this::reconcileWithReplicatedState));
    components.table.onApplied(
        new TableListener() {
          @Override
          public void applied(long index, @Nullable Entry entry, Outcome outcome) {
            leaveIdleState();
          }

          @Override
          public void restored(long index) {
            leaveIdleState();
          }
        });
    components.table.onApplied(components.clears);
    components.table.onApplied(components.purgeCompactor);
    components.table.onApplied(components.standbySync);
    components.table.onApplied(components.merge);
    components.table.onApplied(components.leaderTerms.proposalQueue());
    components.table.onApplied(components.diffs.listener());
    components.raft.answer((from, request) -> components.handlerOf(request).answer(from, request));
    components.services.start(
        components.raft,
        components.proposer,
        components.tuning.commandTimeout(),
        components.members,
        components.table);
    components.vipMonitor.start();
    components.leadership.tick();
    components.track.start(components.tuning.trackFileInterval());
    components.threads.node().execute(components.changes::notifyIfStateChanged);
  }

  /**
   * Starts accessing this host's proxies and kernel tables, and starts the periodic tasks. Call
   * after the Raft log has started.
   */
  public void openEndpointsAndStartPeriodicTasks() {
    // Applying the stored log can take seconds, which is not a stall of the node thread.
    tickedNanos = runtime.nanoTime();
    NodeLoop loop = components.threads.node();
    if (!components.config.witness()) {
      loop.execute(components.feeds::reconcileEndpointsWithReplicationState);
      components.startup.start(components.clears::forgetDeletedRecords);
      loop.scheduleRepeating(FEED_REOPEN_INTERVAL, components.feeds::retryFailedOpens);
    }
    Duration activeInterval = components.tuning.memberStatusInterval().dividedBy(2);
    Duration idleInterval = components.tuning.memberStatusInterval().multipliedBy(2);
    AdaptiveTicker periodic = loop.newTicker(activeInterval, idleInterval, this::onTimer);
    ticker = periodic;
    periodic.start();
    components
        .threads
        .vipPoller()
        .scheduleRepeating(components.tuning.vipPollInterval(), components.vipMonitor::poll);
    components.vipMonitor.startCheckingKeepalived(
        components.threads.keepalivedChecker(),
        components.members::keepalivedAgreement,
        components.feeds::isActiveActive);
    components.stallWatch.start();
    components.probeMonitor.applyConfiguration();
    Duration statusInterval = components.tuning.memberStatusInterval();
    components.warnings.startSampling(
        components.threads.faults(),
        statusInterval,
        components.status::ownWarnings,
        () -> loop.execute(components.statusPublisher::publish));
    components
        .threads
        .faults()
        .scheduleRepeating(statusInterval.multipliedBy(8), components.stops::poll);
    components
        .threads
        .persistence()
        .scheduleRepeating(
            components.tuning.vipPollInterval().multipliedBy(2),
            components.freshness::saveLastUpToDateTimeIfDue);
  }

  /**
   * Handles a Raft role change. Called on the Raft log's thread. Writes to the proxies and the
   * kernel that the new role does not permit are aborted immediately, and all other work is passed
   * to the node thread.
   */
  public void onRoleChanged(Role role, long term) {
    components.promotion.abortWritesIfLeadershipEnded(role, term);
    components.standbySync.cancelStandbySyncUnlessFollower(role);
    components
        .threads
        .node()
        .execute(
            () -> {
              log.debug("This member's Raft role is {} in term {}.", role, term);
              components.promotion.onRoleChanged(role, term);
              leaveIdleState();
              tick();
            });
  }

  public void onHalted(String reason) {
    haltWarning = ClusterWarning.HALTED.createWarning(reason);
    components.promotion.abortWritesIfLeadershipEnded(Role.INACTIVE, 0);
    components.standbySync.cancelStandbySyncUnlessFollower(Role.INACTIVE);
    components
        .threads
        .node()
        .execute(
            () -> {
              log.error("The Raft log has halted, so this member no longer replicates: {}", reason);
              components.promotion.onRoleChanged(Role.INACTIVE, 0);
            });
  }

  /** Returns a warning with the cause if the Raft log has halted, or null. Thread-safe. */
  @Nullable Warning haltWarning() {
    return haltWarning;
  }

  /**
   * Returns how long the node thread has made no progress. Thread-safe; meaningful after {@link
   * #openEndpointsAndStartPeriodicTasks}.
   */
  public Duration timeSinceLastTick() {
    return Duration.ofNanos(runtime.nanoTime() - tickedNanos);
  }

  void onShutdown() {
    closing = true;
    components.leadership.onShutdown();
  }

  void onVipOrMaintenanceModeChanged() {
    leaveIdleState();
    tick();
    components.statusPublisher.publish();
  }

  /** Notifies the listeners, keepalived and the other members of a new promotion state. */
  void onPromotionStateChanged() {
    leaveIdleState();
    if (components.promotion.isLeader()) {
      // Remember immediately that this member was the leader, because the periodic leader check
      // could miss a very short term.
      lastLeader = components.config.name();
    }
    components.changes.notifyIfStateChanged();
    updateLeaderChangeHistory(components.raft.status());
    components.readiness.recompute();
    components.leadership.tick();
    components.statusPublisher.publish();
  }

  /**
   * Continues or restarts this member's promotion, and starts or stops replicating farms as an
   * operator has ordered. Called after this member has applied a leader's first log entry (OPEN),
   * an operator command or a snapshot.
   */
  private void reconcileWithReplicatedState() {
    // A slow first commit can outlast a new leader's lease, which would abort its first write.
    components.lease.tick(components.raft.status(), components.promotion.leaderTerm());
    components.promotion.continueOrRestartPromotion();
    if (!components.config.witness()) {
      components.feeds.reconcileEndpointsWithReplicationState();
    }
  }

  private void leaveIdleState() {
    AdaptiveTicker running = ticker;
    if (running != null) {
      running.onEvent();
    }
  }

  private void onTimer() {
    long now = runtime.nanoTime();
    try {
      tick();
    } finally {
      if (now - nextStatusRefreshNanos >= 0) {
        nextStatusRefreshNanos = now + components.tuning.memberStatusInterval().toNanos();
        refreshClusterViewAndPublishStatus();
      }
    }
    if (!isSettled()) {
      leaveIdleState();
    }
  }

  private boolean isSettled() {
    NodeState state = components.promotion.snapshot().state();
    return (state == NodeState.FOLLOWER || state == NodeState.INGESTING)
        && components.readiness.reportedReadiness().resourcesWithProblems().isEmpty();
  }

  /**
   * Renews a leader's lease and checks its quorum five times per election timeout, even if the
   * leader is idle.
   */
  private void scheduleLeaseCheckIfLeader() {
    if (!leaseCheckScheduled && components.promotion.isLeader()) {
      leaseCheckScheduled = true;
      NodeLoop.Timer unused =
          components
              .threads
              .node()
              .schedule(components.config.log().electionTimeout().dividedBy(5), this::checkLease);
    }
  }

  private void checkLease() {
    leaseCheckScheduled = false;
    scheduleLeaseCheckIfLeader();
    LogStatus now = components.raft.status();
    if (now.quorum() == hadQuorumAtLastTick) {
      components.lease.tick(now, components.promotion.leaderTerm());
    } else {
      leaveIdleState();
      tick();
    }
  }

  private void tick() {
    tickedNanos = runtime.nanoTime();
    LogStatus now = components.raft.status();
    VipWatch vip = components.vipMonitor.vipWatch();
    LeaderPromotion promotion = components.promotion;
    hadQuorumAtLastTick = now.quorum();
    scheduleLeaseCheckIfLeader();
    components.lease.tick(now, promotion.leaderTerm());
    promotion.tick(now, vip.mayHoldVip());
    components.readiness.recompute();
    components.leadership.tick();
    recordVipLocation(now, vip);
    LeaderFeeds leading = promotion.leaderFeedsOfCurrentTerm();
    if (leading != null) {
      leading.resyncIfBackBelowRecordLimit(components.limits);
    }
    restoreLocalReplicaIfNeeded(now, vip);
    components.freshness.markUpToDateIfCaughtUp(now, components.table.appliedIndex());
    components.merge.tick(components.feeds.allFeeds());
    components.proposals.onLeaderObserved(now.leader());
    components.standbySync.tick(now, promotion.snapshot().state());
    // A leader assumes that its followers have the same standby sync settings.
    components.raft.setAnnounceEveryCommit(components.standbySync.writesAnyFeedOnCommit());
    components.changes.tick(now);
    updateLeaderChangeHistory(now);
  }

  private void recordVipLocation(LogStatus now, VipWatch vip) {
    // A killed keepalived leaves the address on the interface, although traffic goes elsewhere.
    boolean here = vip.holdsVip() && !components.vipMonitor.isKeepalivedUnexpectedlyStopped();
    boolean leads = components.config.name().equals(now.leader());
    boolean followedLeader =
        !components.config.promotion().following().leadership()
            && (here ? leads : now.quorum() && now.leader() != null && !leads);
    components.vipFlaps.record(here, followedLeader, runtime.nanoTime());
  }

  private void restoreLocalReplicaIfNeeded(LogStatus now, VipWatch vip) {
    if (components.lastKnown.releaseIfObsolete()) {
      // The records that were written may have included uncommitted changes, so compare them all.
      components.standbySync.restored(components.table.appliedIndex());
      components.feeds.reconcileEndpointsWithReplicationState();
    }
    if (now.quorum() || components.config.witness() || components.maintenanceMode.isEnabled()) {
      components.restorer.reset();
    } else if (!closing) {
      components.restorer.tick(vip.holdsVip(), components.startup.isCaughtUp());
    }
  }

  private void updateLeaderChangeHistory(LogStatus now) {
    components.leaders.updateFromRaftStatus(
        now,
        leader ->
            leader.equals(components.config.name())
                ? components.promotion.snapshot().state()
                : components.members.state(leader));
  }

  private void refreshClusterViewAndPublishStatus() {
    components.members.trackCommitIndexAndLeader(components.raft.status());
    components.leaderClockOffset.updateClockOffsetEstimates(
        components.members.listMembers(), components.config.name());
    logMembershipChanges();
    boolean leads = components.promotion.isLeader();
    components.followerTraffic.sampleTrafficAndUpdateWarning(leads, components.feeds.allFeeds());
    clearObsoleteWriteFailureWarnings(components.raft.status().leader());
    if (!leads) {
      copyBackendStatesFromLeader();
    }
    propagateLeaderConfigDigests();
    // The preceding tick has just computed the readiness. An outdated report could make a faulty
    // leader hand over to this member, although this member has the same fault.
    components.statusPublisher.publish();
    components.readinessLog.logChanges(
        components.members.readinessByMember(components.readiness.reportedReadiness()));
    components.digests.tick(leads, components.raft.status().quorum());
    components.diffs.tick();
  }

  /**
   * Copies the leader's list of enabled and disabled backends, so that this member can apply the
   * list when it becomes leader.
   */
  private void copyBackendStatesFromLeader() {
    SortedMap<String, Bytes> leaders =
        components.members.backendStatesByFarm(components.raft.status().leader());
    for (LocalFeed local : components.feeds.allFeeds()) {
      Bytes backendStates = leaders.get(local.feed().name());
      if (backendStates != null) {
        local.invokeEndpoint(endpoint -> endpoint.learnMaintenance(backendStates));
      }
    }
  }

  /**
   * Gives the code that accesses each local proxy the checksum of the leader's configuration of the
   * same farm. The checksum matters when a session names a backend that this host lacks: if both
   * configurations are equal, the leader lacks that backend too.
   */
  private void propagateLeaderConfigDigests() {
    String leader = components.raft.status().leader();
    for (ClusterMemberView.MemberInfo known : components.members.listMembers()) {
      MemberStatusMessage statusMessage = known.statusMessage();
      if (statusMessage != null && known.member().name().equals(leader)) {
        Map<String, String> digests =
            components.config.name().equals(leader) ? Map.of() : statusMessage.configurations();
        for (LocalFeed local : components.feeds.allFeeds()) {
          Optional<String> digest = Optional.ofNullable(digests.get(local.feed().name()));
          local.invokeEndpoint(endpoint -> endpoint.setLeaderProxyConfigDigest(digest));
        }
      }
    }
  }

  /**
   * Clears the warnings about failed or partial writes to the proxies and the kernel once they are
   * obsolete, for example because another member has become leader.
   */
  private void clearObsoleteWriteFailureWarnings(@Nullable String leader) {
    boolean left =
        leader != null && !leader.equals(lastLeader) && !leader.equals(components.config.name());
    lastLeader = leader == null ? lastLeader : leader;
    for (LocalFeed local : components.feeds.allFeeds()) {
      if (left) {
        local.health().resetToIdleIfInState(SinkState.FAILED);
        local.health().resetToIdleIfInState(SinkState.PARTIAL);
      }
      local.recheckHealth(components.table, runtime.nanoTime());
    }
  }

  /** Logs membership problems once per change. The status output shows them continuously. */
  private void logMembershipChanges() {
    String now =
        Stream.concat(
                Optional.ofNullable(components.raft.outside()).stream(),
                Optional.ofNullable(components.membershipMismatchWarning())
                    .map(Warning::text)
                    .stream())
            .collect(Collectors.joining("; "));
    components.warnings.logChange(
        ClusterWarning.MEMBERS_DIFFER,
        now,
        "This member belongs to the cluster, and "
            + components.config.log().audience().choose("ssyncd.conf", "members(...)")
            + " lists the same members.");
  }
}
