package io.ssyncd.node.replication;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.Role;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.base.LeaderTerm;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.base.SyncedReplicas;
import io.ssyncd.node.clock.ClusterTimeKeeper;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.feed.EndpointRequestRouter;
import io.ssyncd.node.feed.FeedSyncs;
import io.ssyncd.node.feed.FollowerTrafficDetector;
import io.ssyncd.node.feed.LeaderIngest;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.feed.SinkState;
import io.ssyncd.node.ingest.RecordLimiter;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.MemberStatusMessage;
import io.ssyncd.node.members.WarningRegistry;
import io.ssyncd.node.members.WarningRegistry.Section;
import io.ssyncd.node.merge.ProposalRouter;
import io.ssyncd.node.merge.RecordMergeCoordinator;
import io.ssyncd.node.peer.ClusterAwareEndpoint;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.peer.TableCapacity;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Moves records between this host and the Raft log. Call its methods on the node thread, unless
 * they say otherwise or only return a value.
 */
public final class ReplicationPart implements Replication, LocalFeedRegistry.FeedStartStopListener {
  private static final Duration SLOW_INITIAL_SYNC = Duration.ofSeconds(10);

  private static final Duration FEED_REOPEN_INTERVAL = Duration.ofSeconds(30);

  private final RecordLimiter limits;
  private final LocalFeedRegistry feeds;
  private final ClusterTimeKeeper timeKeeper;
  private final TableView localTimeTable;
  private final LeaderPromotion promotion;
  private final FeedSyncs syncs;
  private final SyncedReplicas synced;
  private final RecordMergeCoordinator merge;
  private final ProposalRouter proposals;
  private final EndpointRequestRouter endpointRequests;
  private final FollowerTrafficDetector followerTraffic;
  private final MemberContext context;
  private final Cluster cluster;
  private String lastLeader = "";

  /**
   * @param feedListener must pass its events on to this part
   * @param onPromotionStateChanged called on the node thread
   */
  public ReplicationPart(
      MemberContext context,
      WarningRegistry warnings,
      Cluster cluster,
      List<EndpointFactory> endpoints,
      LocalFeedRegistry.FeedStartStopListener feedListener,
      Runnable onPromotionStateChanged) {
    MemberRuntime runtime = context.runtime();
    NodeConfig config = context.config();
    this.context = context;
    this.cluster = cluster;
    limits =
        new RecordLimiter(
            config.limits(), context.tuning().maxRecordBytes(), context.table(), this::capacityOf);
    feeds =
        new LocalFeedRegistry(
            runtime,
            config.witness() ? List.of() : config.feeds(),
            context.time().lastKnownForEndpoints(cluster.replica()::lastKnown),
            context.loop(),
            context.tuning().writeTimeout(),
            endpoints,
            feedListener);
    localTimeTable = context.time().forEndpoints(context.table());
    timeKeeper =
        new ClusterTimeKeeper(
            context, cluster, this::compareAllRecordsAgain, this::reconcileWithReplicatedState);
    syncs =
        new FeedSyncs(
            runtime,
            context.loop(),
            config,
            context.tuning(),
            localTimeTable,
            context.time().lastKnownForEndpoints(cluster.replica()::lastKnown),
            context.time()::aheadMs,
            new SyncedMember(onPromotionStateChanged));
    promotion =
        new LeaderPromotion(context, cluster, limits, feeds, syncs, onPromotionStateChanged);
    merge =
        new RecordMergeCoordinator(context, cluster, this::mayExchangeRecords, promotion::ingest);
    synced =
        new SyncedReplicas(
            config.dataDirectory(),
            context.table(),
            context.raft()::identity,
            cluster.replica()::replayStoredLog,
            context.threads().persistence());
    proposals =
        new ProposalRouter(
            context,
            cluster,
            this::mayExchangeRecords,
            feeds,
            syncs,
            synced,
            promotion.proposalQueue());
    endpointRequests = new EndpointRequestRouter(context, feeds);
    followerTraffic = new FollowerTrafficDetector(runtime);
    warnings.addAll(Section.FEEDS, feeds::warnings);
    warnings.add(Section.FEED_LIMIT, feeds::tooManyFeedsWarning);
    warnings.addDelayed(
        Section.STANDBY,
        FollowerTrafficDetector.WARNING_DELAY,
        followerTraffic::traffic,
        FollowerTrafficDetector::warningFor);
    warnings.addDelayed(
        Section.STANDBY, SLOW_INITIAL_SYNC, syncs::initialSyncWaits, FeedSyncs::syncLagWarning);
  }

  private TableCapacity capacityOf(Scope table) {
    ClusterAwareEndpoint endpoint = feeds.clusterAwareEndpoint(table.kind());
    return endpoint == null ? TableCapacity.UNKNOWN : endpoint.capacity(table);
  }

  @Override
  public LocalFeedRegistry feeds() {
    return feeds;
  }

  @Override
  public LeaderPromotion.Snapshot promotion() {
    return promotion.snapshot();
  }

  @Override
  public @Nullable LeaderTerm leaderTerm() {
    return promotion.leaderTerm();
  }

  @Override
  public @Nullable LeaderIngest leaderIngest() {
    return promotion.ingest();
  }

  @Override
  public CompletableFuture<Void> whenPendingChangesCommitted() {
    return promotion.whenPendingChangesCommitted();
  }

  @Override
  public RecordLimiter limits() {
    return limits;
  }

  public boolean isLeader() {
    return promotion.isLeader();
  }

  @Override
  public FeedSyncs syncs() {
    return syncs;
  }

  @Override
  public ClusterTimeKeeper timeKeeper() {
    return timeKeeper;
  }

  @Override
  public List<NodeStatus.QueueStatus> forwardingQueues() {
    return merge.queues();
  }

  /** Registers the listeners and request handlers. Call on any thread, before the log starts. */
  public void register(Map<MemberRequest, ReplicatedLog.Questions> handlers) {
    synced.beforeReplay();
    context.table().onApplied(syncs);
    context.table().onApplied(merge);
    handlers.put(MemberRequest.READ_TIME, timeKeeper::answer);
    handlers.put(MemberRequest.PROPOSE_RECORDS, proposals::answer);
    handlers.put(MemberRequest.CALL_ENDPOINT, endpointRequests);
    handlers.put(MemberRequest.FORWARD_RECORDS, merge::answer);
  }

  /** Opens the feeds and catches up with the log. Both this and the callback run on any thread. */
  public void start(Runnable onCaughtUp) {
    if (synced.afterReplay()) {
      context.loop().schedule(FEED_REOPEN_INTERVAL, this::releaseUnusedSyncedReplicas);
    }
    if (!context.config().witness()) {
      context.loop().execute(feeds::reconcileEndpointsWithReplicationState);
      cluster.replica().catchUp(onCaughtUp);
      context.loop().scheduleRepeating(FEED_REOPEN_INTERVAL, feeds::retryFailedOpens);
    }
  }

  /** Lets the endpoints delete records. Call before the start. */
  public void setDeletions(PeerEndpoints.Deletions deletions) {
    endpointRequests.setDeletions(deletions);
  }

  private void releaseUnusedSyncedReplicas() {
    for (Kind kind : Kind.values()) {
      if (feeds.clusterAwareEndpoint(kind) == null) {
        synced.release(kind);
      }
    }
  }

  /** Thread-safe. The new limits apply at once, and the node thread reopens the feeds. */
  public void reconfigure(
      NodeConfig next, List<EndpointFactory> endpoints, Predicate<Feed> shouldReopen) {
    limits.reconfigure(next.limits());
    context.loop().execute(() -> reconfigureFeeds(next, endpoints, shouldReopen));
  }

  private void reconfigureFeeds(
      NodeConfig next, List<EndpointFactory> endpoints, Predicate<Feed> shouldReopen) {
    syncs.reconfigure(next.materialise());
    if (!context.config().witness()) {
      feeds.applyReloadedConfiguration(next.feeds(), endpoints, shouldReopen);
    }
  }

  public void onRoleChanged(Role role, long term) {
    if (role == Role.LEADER || promotion.isLeader()) {
      // The periodic check could miss a very short term.
      lastLeader = context.name();
    }
    promotion.onRoleChanged(role, term);
  }

  public void advancePromotion(LogStatus now) {
    timeKeeper.tick();
    promotion.tick(now, cluster.mayHoldVip());
  }

  public void reconcileWithReplicatedState() {
    promotion.continueOrRestartPromotion();
    if (!context.time().isKnown()) {
      timeKeeper.tick();
    }
    if (!context.config().witness()) {
      feeds.reconcileEndpointsWithReplicationState();
    }
  }

  /** Stops reading local changes. The future completes when the queued ones are committed. */
  public CompletableFuture<Void> stopIngest() {
    promotion.stopIngest();
    return promotion.whenPendingChangesCommitted();
  }

  public void stopLeading() {
    promotion.close();
  }

  /** The future completes when all feeds are closed. */
  public CompletableFuture<Void> close() {
    promotion.close();
    syncs.close();
    return feeds.closeAll();
  }

  @Override
  public void onOpened(LocalFeed feed) {
    syncs.onOpened(feed);
    proposals.onOpened(feed);
    merge.addForwarderIfSupported(feed);
    endpointRequests.onOpened(feed);
    LeaderIngest leading = promotion.ingest();
    if (leading != null) {
      leading.add(feed);
      promotion.advancePromotion();
    }
  }

  @Override
  public void beforeEndpointCloses(LocalFeed feed) {
    merge.discardForwarder(feed);
    LeaderIngest leading = promotion.ingest();
    if (leading != null) {
      leading.remove(feed.feed());
    }
    syncs.beforeEndpointCloses(feed);
    promotion.advancePromotion();
  }

  /**
   * Aborts the writes to the proxies and the kernel that a new role does not permit. Thread-safe.
   */
  public void fenceWrites(Role role, long term) {
    promotion.abortWritesIfLeadershipEnded(role, term);
    syncs.fence(role);
  }

  /** Resyncs once a record limit has room again, or the last-known replica has become obsolete. */
  public void resyncIfNeeded() {
    LeaderIngest leading = promotion.ingest();
    if (leading != null) {
      leading.resyncIfBackBelowRecordLimit(limits);
      leading.batcher().evictIfOverBounds();
    }
    if (cluster.replica().releaseIfObsolete()) {
      // The records that were written may have included uncommitted changes.
      compareAllRecordsAgain();
      feeds.reconcileEndpointsWithReplicationState();
    }
  }

  @Override
  public boolean mayExchangeRecords() {
    return cluster.replica().isCaughtUp() && context.time().isKnown();
  }

  private void compareAllRecordsAgain() {
    syncs.restored(context.table().appliedIndex());
  }

  /** Forwards this host's records to the leader, and writes the leader's records to this host. */
  public void exchangeRecordsWithLeader(LogStatus now) {
    merge.tick(feeds.allFeeds());
    proposals.onLeaderObserved(now.leader());
    syncs.tick();
    // A leader assumes that its followers have the same standby sync settings.
    context.raft().setAnnounceEveryCommit(syncs.writesAnyFeedOnCommit());
  }

  /** Updates the feeds from the members' latest status messages. */
  public void refresh() {
    boolean leads = promotion.isLeader();
    followerTraffic.sampleTraffic(leads, feeds.allFeeds());
    clearObsoleteWriteFailureWarnings(context.raft().status().leader());
    copyBackendStatesFromLeader();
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
      local.recheckHealth(localTimeTable, context.runtime().nanoTime());
    }
  }

  /**
   * Copies the leader's list of enabled and disabled backends, so that this member can apply the
   * list when it becomes leader.
   */
  public void copyBackendStatesFromLeader() {
    if (promotion.isLeader()) {
      return;
    }
    SortedMap<String, Bytes> leaders =
        cluster.members().backendStatesByFarm(context.raft().status().leader());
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
    for (ClusterMemberView.MemberInfo known : cluster.members().listMembers()) {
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

  private final class SyncedMember implements FeedSyncs.Member {
    private final Runnable onRestoredAlone;

    SyncedMember(Runnable onRestoredAlone) {
      this.onRestoredAlone = onRestoredAlone;
    }

    @Override
    public LogStatus status() {
      return context.raft().status();
    }

    @Override
    public NodeState state() {
      return promotion.snapshot().state();
    }

    @Override
    public boolean isCaughtUp() {
      return mayExchangeRecords();
    }

    @Override
    public VipWatch vip() {
      return cluster.vipMonitor().vipWatch();
    }

    @Override
    public void loadLastKnown() throws IOException, InterruptedException {
      var unused = feeds.loadLastKnown(cluster.replica());
    }

    @Override
    public void onProgress() {
      promotion.advancePromotion();
      if (syncs.hasRoundEndedWithoutQuorum()) {
        onRestoredAlone.run();
      }
    }
  }
}
