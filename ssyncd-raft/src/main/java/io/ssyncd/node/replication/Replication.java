package io.ssyncd.node.replication;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.Role;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.clock.ClockAdjustedTableView;
import io.ssyncd.node.clock.LeaderClockOffset;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.feed.EndpointRequestRouter;
import io.ssyncd.node.feed.FollowerTrafficDetector;
import io.ssyncd.node.feed.LeaderFeeds;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.feed.SinkState;
import io.ssyncd.node.feed.StandbySyncScheduler;
import io.ssyncd.node.ingest.RecordLimiter;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.MemberStatusMessage;
import io.ssyncd.node.merge.ProposalRouter;
import io.ssyncd.node.merge.RecordMergeCoordinator;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import io.ssyncd.table.TableView;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Wires and drives replication. Call its methods on the node thread. */
public final class Replication implements LocalFeedRegistry.FeedStartStopListener {
  public final RecordLimiter limits;
  public final LocalFeedRegistry feeds;
  public final LeaderClockOffset clockOffset;

  /** The replicated state, with its timestamps converted to this host's clock. */
  public final TableView localTimeTable;

  public final LeaderTermComponentFactory leaderTerms;
  public final LeaderPromotion promotion;
  public final StandbySyncScheduler standbySync;
  public final RecordMergeCoordinator merge;
  public final ProposalRouter proposals;
  public final EndpointRequestRouter endpointRequests;
  public final FollowerTrafficDetector followerTraffic;
  private final MemberContext context;
  private final Cluster cluster;
  private String lastLeader = "";

  /**
   * @param feedListener must pass its events on to this part
   * @param onPromotionStateChanged called on the node thread
   */
  public Replication(
      MemberContext context,
      Cluster cluster,
      List<EndpointFactory> endpoints,
      LocalFeedRegistry.FeedStartStopListener feedListener,
      Runnable onPromotionStateChanged) {
    MemberRuntime runtime = context.runtime();
    NodeConfig config = context.config();
    this.context = context;
    this.cluster = cluster;
    limits = new RecordLimiter(config.limits(), context.tuning().maxRecordBytes(), context.table());
    feeds =
        new LocalFeedRegistry(
            runtime,
            config.witness() ? List.of() : config.feeds(),
            cluster.lastKnown::current,
            context.loop(),
            context.tuning().writeTimeout(),
            config.promotion().write(),
            endpoints,
            feedListener);
    // A new clock offset changes the timestamps that the records must have on this host.
    clockOffset = new LeaderClockOffset(runtime.hostClock(), this::compareAllRecordsAgain);
    LongSupplier aheadMs = clockOffset::leaderClockAheadOfLocalMs;
    localTimeTable = new ClockAdjustedTableView(runtime, context.table(), aheadMs);
    leaderTerms = new LeaderTermComponentFactory(context, cluster, limits, feeds, clockOffset);
    promotion = new LeaderPromotion(context, cluster, leaderTerms, onPromotionStateChanged);
    standbySync =
        new StandbySyncScheduler(
            runtime,
            config,
            localTimeTable,
            feeds,
            context.loop(),
            cluster.startup::isCaughtUp,
            cluster.vipMonitor::vipWatch);
    merge =
        new RecordMergeCoordinator(context, cluster, aheadMs, promotion::leaderFeedsOfCurrentTerm);
    proposals = new ProposalRouter(context, cluster, aheadMs, feeds, leaderTerms.proposalQueue());
    endpointRequests = new EndpointRequestRouter(context, feeds);
    followerTraffic = new FollowerTrafficDetector(runtime);
  }

  @Override
  public void onOpened(LocalFeed feed) {
    proposals.onOpened(feed);
    merge.addForwarderIfSupported(feed);
    endpointRequests.onOpened(feed);
    LeaderFeeds leading = promotion.leaderFeedsOfCurrentTerm();
    if (leading != null) {
      leading.add(feed);
      promotion.advancePromotion();
    }
  }

  @Override
  public void beforeEndpointCloses(LocalFeed feed) {
    merge.discardForwarder(feed);
    LeaderFeeds leading = promotion.leaderFeedsOfCurrentTerm();
    if (leading != null) {
      leading.remove(feed.feed());
      promotion.advancePromotion();
    }
  }

  /**
   * Aborts the writes to the proxies and the kernel that a new role does not permit. Thread-safe.
   */
  public void fenceWrites(Role role, long term) {
    promotion.abortWritesIfLeadershipEnded(role, term);
    standbySync.cancelStandbySyncUnlessFollower(role);
  }

  /**
   * Call after each change of the promotion state, because a periodic check could miss a very short
   * term.
   */
  public void rememberIfLeader() {
    if (promotion.isLeader()) {
      lastLeader = context.name();
    }
  }

  /** Resyncs once a record limit has room again, or the last-known replica has become obsolete. */
  public void resyncIfNeeded() {
    LeaderFeeds leading = promotion.leaderFeedsOfCurrentTerm();
    if (leading != null) {
      leading.resyncIfBackBelowRecordLimit(limits);
    }
    if (cluster.lastKnown.releaseIfObsolete()) {
      // The records that were written may have included uncommitted changes.
      compareAllRecordsAgain();
      feeds.reconcileEndpointsWithReplicationState();
    }
  }

  private void compareAllRecordsAgain() {
    standbySync.restored(context.table().appliedIndex());
  }

  /** Forwards this host's records to the leader, and writes the leader's records to this host. */
  public void exchangeRecordsWithLeader(LogStatus now) {
    merge.tick(feeds.allFeeds());
    proposals.onLeaderObserved(now.leader());
    standbySync.tick(now, promotion.snapshot().state());
    // A leader assumes that its followers have the same standby sync settings.
    context.raft().setAnnounceEveryCommit(standbySync.writesAnyFeedOnCommit());
  }

  /** Updates the feeds' warnings, and passes the leader's latest status message to the feeds. */
  public void refreshFeeds(boolean leads) {
    followerTraffic.sampleTrafficAndUpdateWarning(leads, feeds.allFeeds());
    clearObsoleteWriteFailureWarnings(context.raft().status().leader());
    if (!leads) {
      copyBackendStatesFromLeader();
    }
    propagateLeaderConfigDigests();
  }

  /**
   * Clears the warnings about failed or partial writes to the proxies and the kernel once they are
   * obsolete, for example because another member has become leader.
   */
  private void clearObsoleteWriteFailureWarnings(@Nullable String leader) {
    boolean left = leader != null && !leader.equals(lastLeader) && !leader.equals(context.name());
    lastLeader = leader == null ? lastLeader : leader;
    for (LocalFeed local : feeds.allFeeds()) {
      if (left) {
        local.health().resetToIdleIfInState(SinkState.FAILED);
        local.health().resetToIdleIfInState(SinkState.PARTIAL);
      }
      local.recheckHealth(context.table(), context.runtime().nanoTime());
    }
  }

  /**
   * Copies the leader's list of enabled and disabled backends, so that this member can apply the
   * list when it becomes leader.
   */
  private void copyBackendStatesFromLeader() {
    SortedMap<String, Bytes> leaders =
        cluster.members.backendStatesByFarm(context.raft().status().leader());
    for (LocalFeed local : feeds.allFeeds()) {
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
    String leader = context.raft().status().leader();
    for (ClusterMemberView.MemberInfo known : cluster.members.listMembers()) {
      MemberStatusMessage statusMessage = known.statusMessage();
      if (statusMessage != null && known.member().name().equals(leader)) {
        Map<String, String> digests =
            context.name().equals(leader) ? Map.of() : statusMessage.configurations();
        for (LocalFeed local : feeds.allFeeds()) {
          Optional<String> digest = Optional.ofNullable(digests.get(local.feed().name()));
          local.invokeEndpoint(endpoint -> endpoint.setLeaderProxyConfigDigest(digest));
        }
      }
    }
  }
}
