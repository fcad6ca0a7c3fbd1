package io.ssyncd.node.lifecycle;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.Role;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.feed.LeaderFeeds;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.SinkState;
import io.ssyncd.node.leader.Promotion;
import io.ssyncd.node.leader.PromotionState;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.MemberStatusMessage;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.Bytes;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Drives a member's components: runs their periodic tasks, and dispatches events from the Raft log,
 * the replicated state and the VIP monitor.
 */
public final class NodeEventDispatcher {
  private static final Duration FEED_REOPEN_INTERVAL = Duration.ofSeconds(30);
  private static final Logger log = LoggerFactory.getLogger(NodeEventDispatcher.class);

  private final NodeComponents parts;
  private volatile @Nullable Warning haltWarning;
  private String loggedMembershipProblems = "";
  private String lastLeader = "";
  private boolean closing;
  private volatile long tickedNanos = System.nanoTime();

  NodeEventDispatcher(NodeComponents parts) {
    this.parts = parts;
  }

  /**
   * Registers the listeners and request handlers. Call before the Raft log starts, so that no entry
   * is missed.
   */
  public void beforeLogStart() {
    parts.table.onApplied(
        new ControlEntryListener(parts.threads.node(), this::onControlEntryApplied));
    parts.table.onApplied(parts.clears);
    parts.table.onApplied(parts.purgedFiles);
    parts.table.onApplied(parts.followerWrites);
    parts.table.onApplied(parts.merge);
    parts.table.onApplied(parts.diffs.listener());
    parts.raft.answer(
        parts.services.chainRequestHandler(parts.merge.chainRequestHandler(parts.diffs)));
    parts.services.start(
        parts.raft, parts.proposer, parts.tuning.commandTimeout(), parts.members, parts.table);
    parts.traffic.begin();
    parts.recovery.checkServedBeforeCluster();
    parts.track.begin(parts.tuning.trackFileInterval());
    parts.threads.node().execute(parts.changes::checkState);
  }

  /**
   * Opens the local endpoints and starts the periodic tasks. Call after the Raft log has started.
   */
  public void afterLogStart() {
    NodeLoop loop = parts.threads.node();
    if (!parts.config.witness()) {
      loop.execute(parts.feeds::reconcile);
      parts.clears.begin();
      loop.scheduleRepeating(FEED_REOPEN_INTERVAL, parts.feeds::retryFailedOpens);
    }
    Duration tick = parts.config.log().electionTimeout().dividedBy(5);
    loop.scheduleRepeating(tick, this::tick);
    loop.scheduleRepeating(parts.tuning.memberStatusInterval(), this::compareMembers);
    parts.threads.watch().scheduleRepeating(parts.tuning.vipPollInterval(), parts.traffic::poll);
    parts.stallWatch.begin();
    parts
        .threads
        .persistence()
        .scheduleRepeating(parts.tuning.vipPollInterval(), parts.freshness::saveIfDue);
  }

  /**
   * Handles a Raft role change. Called on the log's thread; aborts fenced writes immediately and
   * leaves the rest to the node thread.
   */
  public void onRoleChanged(Role role, long term) {
    parts.promotion.abortWritesIfDeposed(role, term);
    parts.followerWrites.stopUnlessFollower(role);
    parts
        .threads
        .node()
        .execute(
            () -> {
              log.debug("This member's Raft role is {} in term {}.", role, term);
              parts.promotion.onRoleChanged(role, term);
              tick();
            });
  }

  public void onHalted(String reason) {
    haltWarning = WarningCatalogue.HALTED.with(reason);
    parts.promotion.abortWritesIfDeposed(Role.INACTIVE, 0);
    parts.followerWrites.stopUnlessFollower(Role.INACTIVE);
    parts
        .threads
        .node()
        .execute(
            () -> {
              log.error("The Raft log has halted, so this member no longer replicates: {}", reason);
              parts.promotion.onRoleChanged(Role.INACTIVE, 0);
            });
  }

  /** Returns a warning with the cause if the Raft log has halted, or null. Thread-safe. */
  @Nullable Warning haltWarning() {
    return haltWarning;
  }

  /**
   * Returns how long the node thread has made no progress. Thread-safe; meaningful after {@link
   * #afterLogStart}.
   */
  public Duration timeSinceLastTick() {
    return Duration.ofNanos(System.nanoTime() - tickedNanos);
  }

  /**
   * Re-evaluates leadership and the track file after maintenance mode was turned on or off.
   * Thread-safe.
   */
  public void onMaintenanceModeChanged() {
    parts.threads.node().execute(this::onVipMoved);
  }

  /** Stops this member from requesting leadership, because it is shutting down. */
  void onShutdown() {
    closing = true;
  }

  /** Re-evaluates the member's state and publishes it after the VIP arrived or left. */
  void onVipMoved() {
    tick();
    parts.announcer.publish();
  }

  /** Notifies the listeners, keepalived and the other members of a new promotion state. */
  void onStateChanged() {
    if (parts.promotion.isLeader()) {
      // The leader is recorded here, because the periodic check could miss a short term.
      lastLeader = parts.config.name();
    }
    parts.changes.checkState();
    trackLeaderChange(parts.raft.status());
    parts.readiness.update();
    parts.track.updateTrack();
    parts.announcer.publish();
  }

  /**
   * Rechecks the epoch and the set of replicated farms after an OPEN entry, a command or a snapshot
   * was applied.
   */
  private void onControlEntryApplied() {
    parts.promotion.checkEpoch();
    if (!parts.config.witness()) {
      parts.feeds.reconcile();
    }
  }

  private void tick() {
    tickedNanos = System.nanoTime();
    LogStatus now = parts.raft.status();
    VipWatch vip = parts.traffic.vip();
    Promotion promotion = parts.promotion;
    parts.lease.tick(now, promotion.leaderTerm());
    promotion.tick(now, vip.mayBeHere());
    parts.readiness.update();
    MemberReadiness readiness = parts.readiness.own();
    if (parts.config.witness()) {
      parts.transfers.handOverIfIneligible(promotion.isLeader());
    } else if (parts.outOfService.isEnabled()) {
      parts.transfers.observeReadiness(readiness);
      parts.transfers.handOverIfIneligible(promotion.isLeader());
    } else {
      parts.transfers.handOverToVipHolder(isLeadingWithoutVip(), readiness);
      parts.transfers.handOverIfNotReady(promotion.isLeader(), readiness);
      if (!closing) {
        // Ignore the VIP if keepalived was killed: the address then stays on the interface,
        // although traffic goes to another host.
        parts.vipFollower.tick(now, vip.holdsVip() && !parts.traffic.isKeepalivedGone());
        parts.leadershipReturn.tick(promotion.view(), vip, readiness);
        parts.recovery.tick(
            now,
            promotion.view(),
            parts.successors.losesLess(now.leader(), readiness),
            parts.track.isReplicaWritten(),
            this::whenIngestCommitted);
      }
    }
    LeaderFeeds leading = promotion.feeds();
    if (leading != null) {
      leading.resyncRefused(parts.limits);
    }
    parts.freshness.update(now, parts.table.appliedIndex());
    parts.merge.tick(parts.feeds.all());
    parts.followerWrites.tick(now, promotion.view().state());
    parts.changes.tick(now);
    trackLeaderChange(now);
    parts.track.updateTrack();
  }

  private void trackLeaderChange(LogStatus now) {
    parts.leaders.update(
        now,
        leader ->
            leader.equals(parts.config.name())
                ? parts.promotion.view().state()
                : parts.members.state(leader));
  }

  private CompletableFuture<Void> whenIngestCommitted() {
    LeaderFeeds leading = parts.promotion.feeds();
    return leading == null ? new CompletableFuture<>() : leading.whenCommitted();
  }

  /**
   * Returns whether this member leads without holding the VIP, and its promotion has finished or
   * passed the deadline.
   */
  private boolean isLeadingWithoutVip() {
    PromotionState.View view = parts.promotion.view();
    long age = System.nanoTime() - view.electedNanos();
    return view.leads()
        && !parts.traffic.vip().mayBeHere()
        && (view.verified() || age >= parts.config.promotion().deadline().toNanos());
  }

  private void compareMembers() {
    parts.members.recordCommitSample(parts.raft.status());
    parts.recordsClock.update(parts.members.listMembers(), parts.config.name());
    logMembershipChanges();
    boolean leads = parts.promotion.isLeader();
    parts.followerTraffic.tick(leads, parts.feeds.all());
    clearObsoleteSinkWarnings(parts.raft.status().leader());
    if (!leads) {
      copyBackendStatesFromLeader();
    }
    copyConfigDigestsFromLeader();
    // Publish the readiness immediately after computing it, because the delay before an automatic
    // handover assumes that status messages are current when sent.
    parts.readiness.update();
    parts.announcer.publish();
    parts.readinessLog.update(parts.members.readiness(parts.readiness.reported()));
    parts.digests.tick(leads);
    parts.diffs.tick();
  }

  /**
   * Passes the leader's list of enabled and disabled backends to the local endpoints, so that this
   * member applies it when it becomes leader.
   */
  private void copyBackendStatesFromLeader() {
    SortedMap<String, Bytes> leaders = parts.members.backendStatesOf(parts.raft.status().leader());
    for (LocalFeed local : parts.feeds.all()) {
      Bytes what = leaders.get(local.feed().name());
      if (what != null) {
        local.invokeEndpoint(endpoint -> endpoint.learnMaintenance(what));
      }
    }
  }

  /**
   * Passes the leader's configuration digests to the endpoints, so that each can tell whether a
   * missing backend is missing only on this host.
   */
  private void copyConfigDigestsFromLeader() {
    String leader = parts.raft.status().leader();
    for (ClusterMemberView.MemberInfo known : parts.members.listMembers()) {
      MemberStatusMessage notice = known.notice();
      if (notice != null && known.member().name().equals(leader)) {
        Map<String, String> digests =
            parts.config.name().equals(leader) ? Map.of() : notice.configurations();
        for (LocalFeed local : parts.feeds.all()) {
          Optional<String> digest = Optional.ofNullable(digests.get(local.feed().name()));
          local.invokeEndpoint(endpoint -> endpoint.learnLeadersConfiguration(digest));
        }
      }
    }
  }

  /**
   * Clears write failures that are obsolete, for example because another member has become leader.
   */
  private void clearObsoleteSinkWarnings(@Nullable String leader) {
    boolean left =
        leader != null && !leader.equals(lastLeader) && !leader.equals(parts.config.name());
    lastLeader = leader == null ? lastLeader : leader;
    for (LocalFeed local : parts.feeds.all()) {
      if (left) {
        local.health().resetIfInState(SinkState.FAILED);
        local.health().resetIfInState(SinkState.PARTIAL);
      }
      local.recheckHealth(parts.table, System.nanoTime());
    }
  }

  /** Logs membership problems once per change. The status output shows them continuously. */
  private void logMembershipChanges() {
    String now =
        Stream.concat(
                Optional.ofNullable(parts.raft.outside()).stream(),
                Optional.ofNullable(parts.membershipMismatchWarning()).map(Warning::text).stream())
            .collect(Collectors.joining("; "));
    if (!now.equals(loggedMembershipProblems)) {
      loggedMembershipProblems = now;
      if (now.isEmpty()) {
        log.info("This member belongs to the cluster, and ssyncd.conf lists the same members.");
      } else {
        log.warn("{}", now);
      }
    }
  }
}
