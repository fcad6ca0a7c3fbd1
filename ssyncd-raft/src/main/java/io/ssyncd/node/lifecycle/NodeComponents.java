package io.ssyncd.node.lifecycle;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeChange;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.StatusPart;
import io.ssyncd.node.Warning;
import io.ssyncd.node.admin.FarmNameValidator;
import io.ssyncd.node.admin.LocalClearCommandExecutor;
import io.ssyncd.node.admin.OperatorCommandExecutor;
import io.ssyncd.node.admin.OperatorCommands;
import io.ssyncd.node.admin.OverrideCommands;
import io.ssyncd.node.admin.PostPurgeLogCompactor;
import io.ssyncd.node.admin.PurgeCoordinator;
import io.ssyncd.node.admin.RecordImportFactory;
import io.ssyncd.node.admin.ReplicatedStateBackupAndRestore;
import io.ssyncd.node.admin.WriteCommandExecutor;
import io.ssyncd.node.base.DataDirectory;
import io.ssyncd.node.base.LastKnownReplica;
import io.ssyncd.node.base.MaintenanceModeFlag;
import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.base.Proposer;
import io.ssyncd.node.base.ReplicaFreshness;
import io.ssyncd.node.base.ServingRecord;
import io.ssyncd.node.base.StartupBarrier;
import io.ssyncd.node.clock.ClockAdjustedTableView;
import io.ssyncd.node.clock.LeaderClockOffset;
import io.ssyncd.node.diff.TableDiffs;
import io.ssyncd.node.feed.EndpointRequestRouter;
import io.ssyncd.node.feed.FollowerTrafficDetector;
import io.ssyncd.node.feed.LeaderFeeds;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.feed.StandbyRunsProxiesMarkerFile;
import io.ssyncd.node.feed.StandbySyncScheduler;
import io.ssyncd.node.feed.UnrestorableRecordsCheck;
import io.ssyncd.node.history.Histories;
import io.ssyncd.node.ingest.RecordLimiter;
import io.ssyncd.node.leader.FactCollector;
import io.ssyncd.node.leader.HandoverCoordinator;
import io.ssyncd.node.leader.HandoverPreparation;
import io.ssyncd.node.leader.HandoverTrials;
import io.ssyncd.node.leader.LeaderLeaseRenewer;
import io.ssyncd.node.leader.LeaderPromotion;
import io.ssyncd.node.leader.LeaderTermComponentFactory;
import io.ssyncd.node.leader.LeadershipController;
import io.ssyncd.node.leader.LocalReplicaRestorer;
import io.ssyncd.node.leader.PlannedHandovers;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.MembershipMismatchCheck;
import io.ssyncd.node.members.OutvotedFlag;
import io.ssyncd.node.members.ReplicaConsistencyChecker;
import io.ssyncd.node.members.RollingUpgradeGate;
import io.ssyncd.node.merge.ProposalRouter;
import io.ssyncd.node.merge.RecordMergeCoordinator;
import io.ssyncd.node.peer.ActiveActiveEndpoint;
import io.ssyncd.node.policy.PolicySettings;
import io.ssyncd.node.probe.ProbeMonitor;
import io.ssyncd.node.probe.ProbeRunner;
import io.ssyncd.node.readiness.ReadinessChangeLogger;
import io.ssyncd.node.readiness.Withdrawal;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.service.ClusterServiceRegistry;
import io.ssyncd.node.status.ForgottenStopCheck;
import io.ssyncd.node.status.LeaderChangeHistory;
import io.ssyncd.node.status.MemberStatusPublisher;
import io.ssyncd.node.status.NodeStateChangeNotifier;
import io.ssyncd.node.status.NodeStatusAssembler;
import io.ssyncd.node.status.ReadinessMonitor;
import io.ssyncd.node.status.WarningRegistry;
import io.ssyncd.node.vip.KeepalivedAgreement;
import io.ssyncd.node.vip.LocalVipMonitor;
import io.ssyncd.node.vip.TrackFileUpdater;
import io.ssyncd.node.vip.VipFlapDetector;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.session.Feed;
import io.ssyncd.table.SessionTable;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates and wires together all components of a member. {@link NodeEventDispatcher} drives them,
 * and {@link NodeShutdown} shuts them down.
 */
public final class NodeComponents {
  private static final Logger log = LoggerFactory.getLogger("io.ssyncd.node.SyncNode");

  private final MemberRuntime runtime;
  final NodeConfig config;
  final NodeTuning tuning;
  final ReplicatedLog raft;
  final SessionTable table;
  final DataDirectory directory;
  public final MaintenanceModeFlag maintenanceMode;
  private volatile LogConfig configuredMembership;
  final NodeThreads threads;
  final RecordLimiter limits;
  public final LocalFeedRegistry feeds;
  final LeaderPromotion promotion;
  final LeaderLeaseRenewer lease;
  final LocalVipMonitor vipMonitor;
  final UnrestorableRecordsCheck unrestorableRecords;
  final MemberStatusPublisher statusPublisher;
  final TrackFileUpdater track;
  public final ClusterMemberView members;
  final ProbeRunner probes;
  final ProbeMonitor probeMonitor;
  final ReadinessMonitor readiness;
  final ReadinessChangeLogger readinessLog = new ReadinessChangeLogger();
  final RollingUpgradeGate gate;
  final ClusterServiceRegistry services;
  public final ReplicaConsistencyChecker digests;
  public final ReplicatedStateBackupAndRestore snapshots;
  public final LeadershipController leadership;
  public final PlannedHandovers plannedHandovers;
  public final HandoverCoordinator verifiedHandovers;
  private final HandoverTrials trials;
  final VipFlapDetector vipFlaps;
  final NodeThreadWatchdog stallWatch;
  final LocalReplicaRestorer restorer;
  public final StartupBarrier startup;
  final LastKnownReplica lastKnown;
  public final LeaderTermComponentFactory leaderTerms;
  public final RecordImportFactory imports;
  final Proposer proposer;
  public final OperatorCommands operatorCommands;
  public final LocalClearCommandExecutor clears;
  final PostPurgeLogCompactor purgeCompactor;
  public final PurgeCoordinator purges;
  public final OverrideCommands overrides;
  final ReplicaFreshness freshness;
  public final WriteCommandExecutor writes;
  final FollowerTrafficDetector followerTraffic;
  public final NodeStatusAssembler status;
  final WarningRegistry warnings;
  final ForgottenStopCheck stops;
  final NodeStateChangeNotifier changes;
  public final StandbySyncScheduler standbySync;
  final RecordMergeCoordinator merge;
  final ProposalRouter proposals;
  final EndpointRequestRouter endpointRequests;
  final HandoverPreparation handoverPreparation;
  public final TableDiffs diffs;
  final LeaderClockOffset leaderClockOffset;
  public final LeaderChangeHistory leaders;
  public final Histories histories;
  public final NodeEventDispatcher dispatcher;

  /**
   * The listeners and status contributors that the embedding program registered.
   *
   * @param listeners notified of state changes
   * @param statusParts components that add warnings and queues to the status
   */
  public record NodeExtensions(List<NodeChange.Listener> listeners, List<StatusPart> statusParts) {}

  public NodeComponents(
      MemberRuntime runtime,
      NodeConfig config,
      NodeTuning tuning,
      ReplicatedLog raft,
      SessionTable table,
      ClusterServiceRegistry services,
      List<EndpointFactory> endpoints,
      VipWatch.HostNetworkState host,
      DataDirectory directory,
      NodeExtensions observers) {
    this.runtime = runtime;
    this.followerTraffic = new FollowerTrafficDetector(runtime);
    endpoints.forEach(EndpointFactory::prepareToOpen);
    this.config = config;
    this.configuredMembership = config.log();
    this.tuning = tuning;
    this.raft = raft;
    this.table = table;
    this.services = services;
    this.directory = directory;
    this.maintenanceMode = new MaintenanceModeFlag(config.dataDirectory());
    this.threads = NodeThreads.of(runtime, config.name());
    NodeLoop loop = threads.node();
    this.limits = new RecordLimiter(config.limits(), tuning.maxRecordBytes(), table);
    this.startup = new StartupBarrier(runtime, raft, loop);
    this.lastKnown =
        new LastKnownReplica(raft, table, services.servicesByCode().keySet(), startup::isCaughtUp);
    this.feeds =
        new LocalFeedRegistry(
            runtime,
            config.witness() ? List.of() : config.feeds(),
            lastKnown::current,
            loop,
            tuning.writeTimeout(),
            config.promotion().write(),
            endpoints,
            new FeedLifecycleListener());
    this.endpointRequests = new EndpointRequestRouter(config.name(), raft, feeds);
    this.handoverPreparation =
        new HandoverPreparation(
            runtime, config.name(), raft, feeds, this::whenQueuedChangesCommitted);
    this.vipMonitor =
        new LocalVipMonitor(
            runtime, config, host, threads.vipPoller(), () -> loop.execute(this::onVipMoved));
    this.members =
        new ClusterMemberView(
            runtime, raft, config.name(), tuning.memberStatusMaxAge(), config.clockLimit());
    this.probes = new ProbeRunner(runtime, config.name(), config.promotion().probes(), raft, host);
    this.gate = new RollingUpgradeGate(runtime, members, table, services.servicesByCode().keySet());
    this.proposer = new Proposer(runtime, raft, table, gate, loop, tuning);
    this.leaderClockOffset = new LeaderClockOffset(runtime.hostClock(), this::onClockOffsetChanged);
    TableView toWrite =
        new ClockAdjustedTableView(runtime, table, leaderClockOffset::leaderClockAheadOfLocalMs);
    this.purgeCompactor = new PostPurgeLogCompactor(raft);
    this.overrides = new OverrideCommands(table, proposer, feeds);
    this.purges =
        new PurgeCoordinator(
            runtime, config, raft, table, proposer, members, purgeCompactor, feeds);
    OutvotedFlag outvoted =
        new OutvotedFlag(config.log().directory(), threads.persistence(), services::setOutvoted);
    this.digests =
        new ReplicaConsistencyChecker(
            runtime, proposer, table, members, loop, tuning, config, outvoted);
    this.snapshots =
        new ReplicatedStateBackupAndRestore(
            runtime, config, limits, table, proposer, raft, services.servicesByCode());
    this.vipFlaps = new VipFlapDetector(config.promotion().following().holdDown());
    this.leaderTerms =
        new LeaderTermComponentFactory(
            runtime,
            config,
            tuning,
            loop,
            threads.ingest(),
            proposer,
            table,
            limits,
            gate,
            feeds,
            services,
            leaderClockOffset);
    this.promotion =
        new LeaderPromotion(
            runtime,
            config,
            tuning,
            loop,
            proposer,
            table,
            () -> config.witness() || maintenanceMode.isEnabled(),
            leaderTerms,
            this::onPromotionStateChanged);
    this.imports = new RecordImportFactory(config.name(), loop, promotion, raft, table);
    this.freshness = new ReplicaFreshness(runtime, directory);
    this.writes =
        new WriteCommandExecutor(
            runtime,
            config,
            proposer,
            raft,
            table,
            lastKnown,
            leaderClockOffset::leaderClockAheadOfLocalMs,
            feeds,
            freshness,
            promotion::leaderTerm,
            () -> loop.execute(this::onRecordsRestoredWithoutQuorum));
    this.clears = new LocalClearCommandExecutor(startup, feeds, loop, toWrite);
    this.restorer = new LocalReplicaRestorer(runtime, config, tuning, loop, feeds, writes);
    this.unrestorableRecords = new UnrestorableRecordsCheck(config, table, feeds);
    ServingRecord servingRecord =
        new ServingRecord(runtime, config.dataDirectory(), threads.persistence());
    this.probeMonitor =
        new ProbeMonitor(
            runtime,
            probes,
            new ProbeMonitor.Context(
                config.name(),
                config.witness(),
                tuning.probeInterval(),
                host,
                members::listMembers,
                this::localReadiness,
                () ->
                    vipMonitor.vipWatch().isVipLocationKnown()
                        ? vipMonitor.vipWatch().holdsVip()
                        : promotion.snapshot().leads(),
                feeds::isActiveActive,
                feeds::clientPorts,
                probed -> feeds.allFeeds().forEach(feed -> feed.setBeingProbed(probed)),
                cause -> {
                  if (config.promotion().verifiesHandovers()) {
                    servingRecord.markAsFailed(cause);
                  }
                }));
    this.readiness =
        new ReadinessMonitor(
            runtime,
            config,
            new ReadinessMonitor.ReadinessInputs(
                raft,
                table,
                limits,
                feeds,
                unrestorableRecords,
                services,
                members,
                probeMonitor,
                promotion::snapshot,
                vipMonitor::vipWatch,
                this::readinessToHoldVip,
                maintenanceMode::isEnabled,
                outvoted::isSet,
                servingRecord,
                startup::isCaughtUp,
                new StandbyRunsProxiesMarkerFile(
                    config.dataDirectory(), threads.persistence()::execute)));
    this.track = new TrackFileUpdater(runtime, config, maintenanceMode, threads.trackFileWriter());
    PolicySettings policySettings = PolicySettings.of(config, tuning);
    FactCollector facts =
        new FactCollector(
            runtime,
            policySettings,
            new FactCollector.Sources(
                raft,
                members,
                services,
                promotion,
                vipMonitor,
                track,
                restorer,
                feeds,
                lastKnown,
                freshness,
                maintenanceMode,
                startup::isCaughtUp,
                readiness::localReadiness));
    this.leadership =
        new LeadershipController(
            runtime, policySettings, facts, raft, services, handoverPreparation, track);
    this.plannedHandovers =
        new PlannedHandovers(
            runtime,
            config,
            policySettings,
            loop,
            raft,
            services,
            facts,
            leadership,
            handoverPreparation);
    this.trials =
        new HandoverTrials(
            runtime,
            config,
            raft,
            members,
            vipMonitor,
            facts,
            servingRecord,
            () -> loop.execute(this::onHandoverTrialChanged));
    this.verifiedHandovers =
        new HandoverCoordinator(
            runtime, plannedHandovers, trials, probes, feeds::hasRecentClientTraffic);
    this.warnings = new WarningRegistry(config.name());
    this.statusPublisher =
        new MemberStatusPublisher(
            runtime,
            raft,
            promotion::snapshot,
            feeds,
            vipMonitor,
            digests,
            gate,
            services,
            leadership,
            warnings,
            purgeCompactor,
            readiness);
    this.changes =
        new NodeStateChangeNotifier(
            runtime,
            raft,
            promotion::snapshot,
            Duration.ofMillis(policySettings.minOutage()),
            observers.listeners());
    this.lease = new LeaderLeaseRenewer(runtime, raft, loop, config.log().electionTimeout());
    OperatorCommandExecutor commands =
        new OperatorCommandExecutor(runtime, proposer, table, tuning.commandTimeout());
    FarmNameValidator farms = new FarmNameValidator(config, feeds::configuredFeeds, raft, table);
    this.operatorCommands = new OperatorCommands(config, farms, commands, clears, startup);
    this.diffs =
        new TableDiffs(
            runtime,
            raft,
            table,
            config.name(),
            mark -> proposer.propose(mark, tuning.commandTimeout()));
    this.leaders = new LeaderChangeHistory(runtime, tuning.memberStatusMaxAge());
    this.histories = new Histories(raft, new LocalProxyKeyAliases(feeds));
    this.standbySync =
        new StandbySyncScheduler(
            runtime, config, toWrite, feeds, loop, startup::isCaughtUp, vipMonitor::vipWatch);
    this.merge =
        new RecordMergeCoordinator(
            runtime,
            config.name(),
            raft,
            lastKnown::current,
            leaderClockOffset::leaderClockAheadOfLocalMs,
            () -> gate.mayProposeEntriesOfFormat(RollingUpgradeGate.LABELS),
            startup::isCaughtUp,
            vipMonitor,
            promotion::leaderFeedsOfCurrentTerm,
            new RecordMergeCoordinator.ForwardingThreads(
                loop, threads.ingest(), threads.vipPoller()));
    this.proposals =
        new ProposalRouter(
            runtime,
            config.name(),
            raft,
            table,
            lastKnown,
            leaderClockOffset::leaderClockAheadOfLocalMs,
            startup::isCaughtUp,
            feeds,
            leaderTerms.proposalQueue());
    this.stops =
        new ForgottenStopCheck(config, table, feeds, () -> vipMonitor.vipWatch().mayHoldVip());
    this.status =
        new NodeStatusAssembler(
            runtime,
            config,
            raft,
            table,
            promotion,
            feeds,
            members,
            readiness,
            gate,
            digests,
            limits,
            vipFlaps,
            vipMonitor,
            leadership,
            warnings,
            () ->
                Stream.concat(
                    merge.queues().stream(),
                    observers.statusParts().stream().flatMap(part -> part.queues().stream())));
    warnings.addAll(feeds::warnings);
    warnings.addAll(() -> members.keepalivedAgreement().warnings());
    warnings.addAll(() -> vipMonitor.warnings().toList());
    warnings.addAll(leadership::warnings);
    warnings.addAll(() -> probeMonitor.overview().warnings(runtime.now()));
    warnings.add(feeds::tooManyFeedsWarning);
    warnings.add(this::membershipMismatchWarning);
    warnings.add(vipFlaps::warning);
    warnings.add(followerTraffic::warning);
    warnings.add(standbySync::syncLagWarning);
    warnings.add(track::warning);
    warnings.add(
        () ->
            track.guardNotice(
                vipMonitor,
                feeds.clientPorts(),
                probes.probes().stream().map(probe -> probe.port()).toList()));
    warnings.add(unrestorableRecords::unrestorableRecordsWarning);
    warnings.add(snapshots::unfinishedRestoreWarning);
    warnings.add(clears::clearFailureWarning);
    warnings.add(directory::removedOrReplacedWarning);
    warnings.add(this::haltWarning);
    warnings.addAll(stops::warnings);
    warnings.addAll(
        () -> observers.statusParts().stream().flatMap(part -> part.warnings().stream()).toList());
    this.stallWatch = new NodeThreadWatchdog(this);
    this.dispatcher = new NodeEventDispatcher(runtime, this);
  }

  ReplicatedLog.Questions handlerOf(byte[] request) {
    return switch (MemberRequest.of(request)) {
      case COMPARE_REPLICAS -> diffs;
      case RUN_HANDOVER -> verifiedHandovers::answer;
      case TRY_SUCCESSOR -> trials::answer;
      case RUN_PROBE -> probes::answer;
      case PROPOSE_RECORDS -> proposals::answer;
      case PREPARE_HANDOVER -> handoverPreparation::answer;
      case CALL_ENDPOINT -> endpointRequests::answer;
      case FORWARD_RECORDS -> merge::answer;
      case CALL_SERVICE -> services.findHandler(request[0]).orElse(diffs);
    };
  }

  /**
   * Applies a reloaded configuration to the running components. Thread-safe; blocks briefly if a
   * leader must reopen HAProxy's endpoint.
   */
  public void reconfigure(
      NodeConfig next, List<EndpointFactory> endpointFactories, Predicate<Feed> shouldReopen) {
    endpointFactories.forEach(EndpointFactory::prepareToOpen);
    configuredMembership = next.log();
    limits.reconfigure(next.limits());
    readiness.reconfigure(next);
    probes.reconfigure(next.promotion().probes());
    probeMonitor.applyConfiguration();
    if (feeds.allFeeds().stream()
        .anyMatch(
            local -> local.clusterAwareEndpoint() != null && shouldReopen.test(local.feed()))) {
      // The new endpoint would restore what the old one has not found missing yet.
      runtime.join(handoverPreparation.prepareThisMember());
    }
    threads
        .node()
        .execute(
            () -> {
              standbySync.reconfigure(next.materialise());
              if (!config.witness()) {
                feeds.applyReloadedConfiguration(next.feeds(), endpointFactories, shouldReopen);
              }
            });
  }

  /**
   * Turns maintenance mode on or off. Blocks while the leader prepares its handover, and while the
   * setting is written to disk.
   */
  public void setMaintenanceMode(boolean enabled) throws IOException {
    if (config.witness()) {
      throw new IllegalArgumentException(
          "A witness serves no clients, so it has no maintenance mode.");
    }
    if (enabled) {
      runtime.join(handoverPreparation.prepareThisMember());
    }
    maintenanceMode.setEnabled(enabled);
    log.info("{} is {} maintenance mode.", config.name(), enabled ? "now in" : "not in");
    threads.node().execute(dispatcher::onVipOrMaintenanceModeChanged);
  }

  /** Implements {@link io.ssyncd.node.SyncNode#findReasonToWithdraw}. */
  public Optional<String> findReasonToWithdraw() {
    if (config.witness() || maintenanceMode.isEnabled()) {
      return Optional.of(
          "the member is " + (config.witness() ? "a witness" : "in maintenance mode"));
    }
    return Withdrawal.findReason(
        readiness.localReadiness().without(MemberReadiness.MAINTENANCE),
        feeds.isActiveActive(),
        feeds.findActiveActiveEndpoint().filter(ActiveActiveEndpoint::isRefilling).isPresent(),
        members.readinessOfOtherBalancers(config.name()));
  }

  // The following methods are callbacks that are passed to the components' constructors. Each
  // method forwards to a component that does not exist yet at that time. This indirection resolves
  // circular dependencies between the components.

  private MemberReadiness localReadiness() {
    return readiness.localReadiness();
  }

  private Readiness readinessToHoldVip() {
    KeepalivedAgreement agreement = members.keepalivedAgreement();
    return vipMonitor
        .readinessToTakeVip(
            track.value(), agreement.findPeerWithKeepalived(config.name()).orElse(null))
        .worseOf(track.readiness())
        .worseOf(agreement.readinessOf(config.name()));
  }

  private CompletableFuture<Void> whenQueuedChangesCommitted() {
    return CompletableFuture.completedFuture(promotion)
        .thenComposeAsync(
            current -> {
              LeaderFeeds leading = current.leaderFeedsOfCurrentTerm();
              return leading == null
                  ? CompletableFuture.completedFuture(null)
                  : leading.whenPendingChangesCommitted();
            },
            threads.node());
  }

  private void onVipMoved() {
    dispatcher.onVipOrMaintenanceModeChanged();
  }

  private void onHandoverTrialChanged() {
    dispatcher.onVipOrMaintenanceModeChanged();
  }

  private void onPromotionStateChanged() {
    dispatcher.onPromotionStateChanged();
  }

  private void onRecordsRestoredWithoutQuorum() {
    restorer.setRestored(true);
    leadership.tick();
  }

  /**
   * Makes standby sync (a follower's continuous writes to the proxies and the kernel) compare all
   * records again. A new clock offset changes the timestamps that the records must have on this
   * host.
   */
  private void onClockOffsetChanged() {
    standbySync.restored(table.appliedIndex());
  }

  /** Returns a warning if the Raft membership differs from the configured members, or null. */
  @Nullable Warning membershipMismatchWarning() {
    return MembershipMismatchCheck.membershipMismatchWarning(configuredMembership, raft.members())
        .orElse(null);
  }

  private @Nullable Warning haltWarning() {
    return dispatcher.haltWarning();
  }

  /**
   * Updates the forwarding queues and the leader's state when the replication of a farm or record
   * kind starts or stops.
   */
  private final class FeedLifecycleListener implements LocalFeedRegistry.FeedStartStopListener {
    @Override
    public void onOpened(LocalFeed feed) {
      clears.onOpened(feed);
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
  }
}
