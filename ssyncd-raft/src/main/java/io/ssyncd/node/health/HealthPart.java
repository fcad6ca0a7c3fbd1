package io.ssyncd.node.health;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.ReplicaState;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.base.ServingRecord;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.feed.FeedReadiness;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.feed.StandbyRunsProxiesMarkerFile;
import io.ssyncd.node.feed.UnrestorableRecordsCheck;
import io.ssyncd.node.ingest.RecordLimiter;
import io.ssyncd.node.members.WarningRegistry;
import io.ssyncd.node.members.WarningRegistry.Section;
import io.ssyncd.node.peer.ActiveActiveEndpoint;
import io.ssyncd.node.peer.ServingRank;
import io.ssyncd.node.probe.ProbeMonitor;
import io.ssyncd.node.probe.ProbeRunner;
import io.ssyncd.node.readiness.StateTracker;
import io.ssyncd.node.readiness.Withdrawal;
import io.ssyncd.node.replication.Replication;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.vip.KeepalivedAgreement;
import io.ssyncd.node.vip.TrackFileUpdater;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.node.warning.WarningSubjectNames;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Computes this member's readiness for a failover. The choice of leader, the track file, the member
 * status message and {@code status} all use this one result. {@link #recompute} runs on the node
 * thread, and the other methods are thread-safe.
 */
public final class HealthPart implements Health {

  /**
   * The maximum age of the computed readiness. An older value means that the node thread is
   * stalled, so the member reports itself as not ready.
   */
  private static final Duration MAX_AGE = Duration.ofSeconds(3);

  private static final String LACKS_STATE = "the member lacks the cluster's state";

  private final StateTracker state = new StateTracker();
  private final boolean hadStateAtStart;
  private final ProbeRunner probes;
  private final ProbeMonitor probeMonitor;
  private final ServingRecord servingRecord;
  private final UnrestorableRecordsCheck unrestorableRecords;
  private final TrackFileUpdater track;
  private final MemberContext context;
  private final Cluster cluster;
  private final LocalFeedRegistry feeds;
  private final Replication replication;
  private final RecordLimiter limits;

  private final MemberRuntime runtime;
  private final NodeConfig config;
  private final StandbyRunsProxiesMarkerFile marker;
  private volatile NodeConfig.Materialise standbySyncConfig;
  private volatile CachedReadiness result;

  private record CachedReadiness(
      MemberReadiness localReadiness, MemberReadiness reportedReadiness, long computedAtNanos) {}

  public HealthPart(
      MemberContext context,
      WarningRegistry warnings,
      Cluster cluster,
      Replication replication,
      VipWatch.HostNetworkState host) {
    runtime = context.runtime();
    config = context.config();
    VipWatch vip = cluster.vipMonitor().vipWatch();
    limits = replication.limits();
    this.replication = replication;
    this.context = context;
    this.cluster = cluster;
    feeds = replication.feeds();
    probes =
        new ProbeRunner(
            runtime,
            config.name(),
            config.promotion().probes(),
            context.raft(),
            host,
            vip.hasStaticFloatingIp());
    servingRecord =
        new ServingRecord(runtime, config.dataDirectory(), context.threads().persistence());
    probeMonitor =
        new ProbeMonitor(
            runtime,
            probes,
            new ProbeMonitor.Context(
                config.name(),
                config.witness(),
                context.tuning().probeInterval(),
                host,
                cluster.members()::listMembers,
                this::localReadiness,
                () -> vip.isVipLocationKnown() ? vip.holdsVip() : replication.promotion().leads(),
                () -> cluster.vipMonitor().floatingIp().move().pending(),
                feeds::isActiveActive,
                feeds::clientPorts,
                probed -> feeds.allFeeds().forEach(feed -> feed.setBeingProbed(probed)),
                this::onProbeFailedOnVip));
    unrestorableRecords = new UnrestorableRecordsCheck(config, context.table(), feeds);
    track =
        new TrackFileUpdater(
            runtime,
            host.files(),
            config,
            context.maintenanceMode(),
            context.threads().trackFileWriter());
    marker =
        new StandbyRunsProxiesMarkerFile(
            config.dataDirectory(), context.threads().persistence()::execute);
    standbySyncConfig = config.materialise();
    Readiness starting = Readiness.catchingUp("the member is starting", 0, Duration.ZERO);
    MemberReadiness first = MemberReadiness.of(Map.of(MemberReadiness.DAEMON, starting));
    result = new CachedReadiness(first, first, runtime.nanoTime());
    hadStateAtStart = !cluster.replica().freshness().wasNeverUpToDate();
    state.update(
        new StateTracker.Facts(
            hadStateAtStart, /* quorum= */ false, /* proxyLostState= */ false, /* inSync= */ false),
        runtime.nanoTime());
    warnings.addAll(Section.PROBES, () -> probeMonitor.overview().warnings(runtime.now()));
    warnings.add(Section.HOST, track::warning);
    warnings.add(Section.HOST, this::guardNotice);
    warnings.add(Section.HOST, unrestorableRecords::unrestorableRecordsWarning);
  }

  @Override
  public TrackFileUpdater trackFile() {
    return track;
  }

  @Override
  public ProbeRunner probes() {
    return probes;
  }

  @Override
  public ServingRecord servingRecord() {
    return servingRecord;
  }

  @Override
  public MemberReadiness localReadiness() {
    return result.localReadiness();
  }

  @Override
  public MemberReadiness reportedReadiness() {
    CachedReadiness last = result;
    return runtime.nanoTime() - last.computedAtNanos() < MAX_AGE.toNanos()
        ? last.reportedReadiness()
        : last.reportedReadiness()
            .with(MemberReadiness.DAEMON, Readiness.notReady("the member's main loop is stalled"));
  }

  @Override
  public List<NodeStatus.ProbeStatus> probeStatuses() {
    return probeMonitor.overview().statuses();
  }

  @Override
  public @Nullable Bytes probeReport() {
    return probeMonitor.statusField();
  }

  @Override
  public @Nullable String describeUnrestorableRecords() {
    return unrestorableRecords.describeUnrestorableRecords();
  }

  public void register(Map<MemberRequest, ReplicatedLog.Questions> handlers) {
    handlers.put(MemberRequest.RUN_PROBE, probes::answer);
    handlers.put(MemberRequest.FIND_CONNECTION, probes::findConnection);
  }

  public void startTrackFile() {
    track.start(context.tuning().trackFileInterval());
  }

  public void startProbes() {
    probeMonitor.applyConfiguration();
  }

  /** Tells keepalived that the node thread is making progress. */
  public void beat() {
    track.beat();
  }

  /**
   * Writes to the track file the value that applies after ssyncd has exited, and removes the
   * heartbeat file. Both run on the writer thread, because the disk may hang.
   */
  public CompletableFuture<Void> closeTrackFile() {
    NodeLoop writer = context.threads().trackFileWriter();
    CompletableFuture<Void> closed = new CompletableFuture<>();
    writer.execute(
        () -> {
          track.close();
          closed.complete(null);
        });
    return closed;
  }

  private @Nullable Warning guardNotice() {
    List<Integer> probedPorts = Lists.map(probes.probes(), probe -> probe.port());
    return track.guardNotice(cluster.vipMonitor(), feeds.clientPorts(), probedPorts);
  }

  private void onProbeFailedOnVip(String cause) {
    if (context.config().promotion().verifiesHandovers()) {
      servingRecord.markAsFailed(cause);
    }
  }

  public void reconfigure(NodeConfig next) {
    standbySyncConfig = next.materialise();
    probes.reconfigure(next.promotion().probes());
    probeMonitor.applyConfiguration();
  }

  @Override
  public Optional<String> findReasonToWithdraw() {
    Optional<String> unfit = findReasonToBeUnfit();
    if (unfit.isPresent()) {
      return unfit;
    }
    return state.isAwaitingState(runtime.nanoTime())
        ? Optional.of(LACKS_STATE)
        : compareWithOtherBalancers(isRefilling());
  }

  @Override
  public ServingRank servingRank() {
    if (findReasonToBeUnfit().isPresent()) {
      return ServingRank.UNFIT;
    }
    ServingRank rank = state.rank();
    // A stalled node thread has not updated the rank.
    boolean stalled = runtime.nanoTime() - result.computedAtNanos() >= MAX_AGE.toNanos();
    return rank == ServingRank.CURRENT && (stalled || isRefilling()) ? ServingRank.STALE : rank;
  }

  private Optional<String> findReasonToBeUnfit() {
    if (context.mustNotServe()) {
      return Optional.of(
          "the member is " + (context.config().witness() ? "a witness" : "in maintenance mode"));
    }
    if (state.rank() == ServingRank.EMPTY
        && (context.raft().isRefusedByBalancer()
            || Withdrawal.anyServesWithState(otherBalancers(), feeds.isActiveActive()))) {
      return Optional.of(LACKS_STATE);
    }
    return compareWithOtherBalancers(/* refilling= */ false);
  }

  private Optional<String> compareWithOtherBalancers(boolean refilling) {
    return Withdrawal.findReason(
        localReadiness().without(MemberReadiness.MAINTENANCE),
        feeds.isActiveActive(),
        refilling,
        otherBalancers());
  }

  private List<MemberReadiness> otherBalancers() {
    return cluster.members().readinessOfOtherBalancers(context.name());
  }

  private boolean isRefilling() {
    return feeds.findActiveActiveEndpoint().filter(ActiveActiveEndpoint::isRefilling).isPresent();
  }

  private void trackState(MemberReadiness own, long nowNanos) {
    LogStatus log = context.raft().status();
    List<Readiness.Impact> proxy =
        Arrays.stream(Kind.values())
            .filter(Kind::supportsActiveActive)
            .map(kind -> own.readinessFor(kind.word()).impact())
            .toList();
    boolean hasState =
        (hadStateAtStart || cluster.replica().isCaughtUp())
            && context.raft().replicaState() != ReplicaState.REMOVED;
    boolean inSync =
        replication.mayExchangeRecords()
            && log.appliedIndex() >= log.commitIndex()
            && !proxy.contains(Readiness.Impact.DELAY)
            && !Lists.any(feeds.allFeeds(), HealthPart::isUnwrittenHaproxy);
    state.update(
        new StateTracker.Facts(
            hasState,
            log.quorum(),
            proxy.contains(Readiness.Impact.OUTAGE) || isRefilling(),
            inSync),
        nowNanos);
  }

  private static boolean isUnwrittenHaproxy(LocalFeed local) {
    return local.feed().kind().supportsActiveActive() && local.isProxyEmptyAfterRestart();
  }

  public void stopProbes() {
    probeMonitor.close();
    probes.close();
  }

  /** Computes the readiness again. Call it several times a second. */
  public void recompute() {
    long now = runtime.nanoTime();
    boolean leads = replication.promotion().leads();
    Map<String, Readiness> subjects = new TreeMap<>();
    if (!config.witness()) {
      addReadinessOfFarmsAndKernelTables(subjects, leads, now);
      unrestorableRecords
          .readinessByFarmOrRecordKind(cluster.members()::isReplicatedByAnyPeer)
          .forEach(subjects::putIfAbsent);
      subjects.putAll(cluster.services().readiness());
      subjects.putAll(probeMonitor.readiness());
      addResourceIfNotReady(subjects, MemberReadiness.VIP, readinessToHoldVip());
      if (config.promotion().verifiesHandovers()) {
        addResourceIfNotReady(subjects, MemberReadiness.HANDOVER, servingRecord.readiness());
      }
      if (cluster.digests().isOutvoted()) {
        // As the leader, this member sends no snapshot to a follower in need. This impact causes a
        // handover even without a VIP, but withdraws no proxy.
        subjects.put(
            MemberReadiness.REPLICA,
            Readiness.notReplicating("the member's state differs from the majority's"));
      }
      if (context.raft().isPaused()) {
        // The others must not choose this member as the leader, but its proxies still work.
        subjects.put(
            MemberReadiness.REPLICA, Readiness.notReplicating("the member's disk is full"));
      }
      if (context.maintenanceMode().isEnabled()) {
        subjects.put(
            MemberReadiness.MAINTENANCE,
            Readiness.unavailable("the member is in maintenance mode"));
      }
    }
    MemberReadiness own = MemberReadiness.of(subjects);
    trackState(own, now);
    servingRecord.update(appearsToServe(own), runtime.currentTimeMillis());
    Readiness ofCluster =
        readinessOfClusterConnectivity()
            .worseOf(leads ? checkLeaderCanReplicate() : Readiness.READY)
            .worseOf(readinessOfSessionForwarding(now));
    boolean ready = ofCluster.state() == Readiness.State.READY;
    result =
        new CachedReadiness(own, ready ? own : own.with(MemberReadiness.CLUSTER, ofCluster), now);
  }

  /** Returns whether keepalived would give the VIP to this member. */
  private Readiness readinessToHoldVip() {
    KeepalivedAgreement agreement = cluster.members().keepalivedAgreement();
    return cluster
        .vipMonitor()
        .readinessToTakeVip(
            track.value(), agreement.findPeerWithKeepalived(config.name()).orElse(null))
        .worseOf(track.readiness())
        .worseOf(agreement.readinessOf(config.name()));
  }

  private boolean appearsToServe(MemberReadiness own) {
    return replication.promotion().state() == NodeState.INGESTING
        && !probeMonitor.isFailing()
        && !Lists.any(
            own.resourcesWithProblems().values(),
            problem -> problem.impact() == Readiness.Impact.OUTAGE);
  }

  private static void addResourceIfNotReady(
      Map<String, Readiness> to, String resource, Readiness resourceReadiness) {
    if (resourceReadiness.state() != Readiness.State.READY) {
      to.put(resource, resourceReadiness);
    }
  }

  private void addReadinessOfFarmsAndKernelTables(
      Map<String, Readiness> readinessByResource, boolean isLeader, long nowNanos) {
    TableView localTimeTable = context.time().forEndpoints(context.table());
    Map<Scope, Integer> counts = localTimeTable.counts();
    List<Feed> configured = feeds.configuredFeeds();
    for (LocalFeed local : feeds.feedsInUse()) {
      Feed feed = local.feed();
      FeedReadiness.RoleAndSettings setup =
          new FeedReadiness.RoleAndSettings(
              isLeader,
              replication.mayExchangeRecords(),
              configured.contains(feed),
              standbySyncConfig.keeps(feed),
              standbySyncConfig.pause(feed.kind()).compareTo(Readiness.MAX_DELAY) > 0,
              config.promotion().drawsAddress(),
              cluster.holdsVip(),
              marker);
      Readiness own =
          local
              .readiness()
              .evaluate(
                  setup, localTimeTable, local.countRecordsDestinedForThisSink(counts), nowNanos);
      readinessByResource.put(
          WarningSubjectNames.subjectForFeed(feed),
          own.worseOf(checkHostFeaturesAgainstPeers(local)));
    }
  }

  private Readiness checkHostFeaturesAgainstPeers(LocalFeed local) {
    for (Map.Entry<String, Boolean> part : new TreeMap<>(local.optionalHostFeatures()).entrySet()) {
      Optional<String> other =
          part.getValue()
              ? Optional.empty()
              : cluster.members().findPeerWithRequiredFeature(part.getKey());
      if (other.isPresent()) {
        return Readiness.unavailable(
            part.getKey() + " exists on " + other.get() + " but is missing on this member");
      }
    }
    return Readiness.READY;
  }

  /**
   * Returns a readiness problem if this member cannot reach another voting member, or has no
   * quorum. Even one unreachable voter matters, because this member may need that vote to be
   * elected when the leader fails.
   */
  private Readiness readinessOfClusterConnectivity() {
    List<String> unreachable =
        Lists.map(
            context.raft().members(),
            member -> member.voter() && !member.reachable() ? member.name() : null);
    unreachable.remove(config.name());
    if (!unreachable.isEmpty()) {
      return Readiness.unavailable("the member cannot reach " + String.join(", ", unreachable));
    }
    return context.raft().status().quorum()
        ? Readiness.READY
        : Readiness.unavailable("the member cannot reach a leader, or the leader has no quorum");
  }

  /**
   * Returns "catching up" if the forwarding of sessions is behind schedule, and otherwise "ready".
   * A standby forwards the sessions that were created on its host to the leader, which writes them
   * to its own proxy or kernel.
   */
  private Readiness readinessOfSessionForwarding(long nowNanos) {
    long records =
        Lists.sum(
            feeds.allFeeds(),
            local -> local.changeForwardingSwitch().countOverdueForwardedRecords(nowNanos));
    // Without a leader, the backlog is only a consequence of a fault that has its own warning.
    return records == 0 || cluster.members().find(context.raft().status().leader()).isEmpty()
        ? Readiness.READY
        : Readiness.catchingUp(
            "sessions that were created on a standby are still being merged into the replicated"
                + " state",
            records,
            Duration.ZERO);
  }

  /** Returns a readiness problem if this leader cannot replicate new sessions to the standbys. */
  private Readiness checkLeaderCanReplicate() {
    if (config.witness()) {
      return Readiness.notReplicating("the leader is a witness, which cannot serve clients");
    }
    if (!cluster.mayHoldVip()) {
      return Readiness.notReplicating("the member is the leader but does not hold the VIP");
    }
    if (limits.sizeLimit().isFull()) {
      return Readiness.notReplicating(
          "the size limit of the replicated state was reached, so some records are not replicated");
    }
    for (Kind kind : Kind.values()) {
      if (limits.countLimit(kind).isFull()) {
        return Readiness.notReplicating(
            "the limit on "
                + kind.word()
                + " records was reached, so some records are not replicated");
      }
    }
    return Readiness.READY;
  }
}
