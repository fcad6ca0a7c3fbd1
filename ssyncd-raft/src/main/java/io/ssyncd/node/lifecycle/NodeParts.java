package io.ssyncd.node.lifecycle;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.HostClock;
import io.ssyncd.node.NodeChange;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.StatusPart;
import io.ssyncd.node.Warning;
import io.ssyncd.node.admin.Commands;
import io.ssyncd.node.admin.Imports;
import io.ssyncd.node.admin.KnownFarms;
import io.ssyncd.node.admin.LocalClears;
import io.ssyncd.node.admin.OperatorCommands;
import io.ssyncd.node.admin.OperatorWrites;
import io.ssyncd.node.admin.PurgedFiles;
import io.ssyncd.node.admin.Purges;
import io.ssyncd.node.admin.Snapshots;
import io.ssyncd.node.base.DataDirectory;
import io.ssyncd.node.base.Freshness;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.base.OutOfService;
import io.ssyncd.node.base.Proposer;
import io.ssyncd.node.clock.RecordsClock;
import io.ssyncd.node.clock.RecordsInOwnTime;
import io.ssyncd.node.diff.TableDiffs;
import io.ssyncd.node.feed.Feeds;
import io.ssyncd.node.feed.FollowerTraffic;
import io.ssyncd.node.feed.FollowerWrites;
import io.ssyncd.node.feed.LeaderFeeds;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.StandbyProxyMarker;
import io.ssyncd.node.feed.UnwrittenRecords;
import io.ssyncd.node.history.Histories;
import io.ssyncd.node.ingest.TableLimits;
import io.ssyncd.node.leader.ClusterContents;
import io.ssyncd.node.leader.LeaderTermParts;
import io.ssyncd.node.leader.LeadershipReturn;
import io.ssyncd.node.leader.LeaseKeeper;
import io.ssyncd.node.leader.Promotion;
import io.ssyncd.node.leader.QuorumLossRecovery;
import io.ssyncd.node.leader.TransferChecks;
import io.ssyncd.node.leader.TransferDelay;
import io.ssyncd.node.leader.Transfers;
import io.ssyncd.node.leader.VipLeadershipFollower;
import io.ssyncd.node.members.Digests;
import io.ssyncd.node.members.MemberDifferences;
import io.ssyncd.node.members.Members;
import io.ssyncd.node.members.Successors;
import io.ssyncd.node.members.UpgradeGate;
import io.ssyncd.node.merge.SessionMerge;
import io.ssyncd.node.readiness.ReadinessLog;
import io.ssyncd.node.service.ClusterServices;
import io.ssyncd.node.status.Announcer;
import io.ssyncd.node.status.Changes;
import io.ssyncd.node.status.LeaderChanges;
import io.ssyncd.node.status.ReadinessMonitor;
import io.ssyncd.node.status.StatusView;
import io.ssyncd.node.status.TrackPolicy;
import io.ssyncd.node.status.TrackUpdater;
import io.ssyncd.node.vip.Traffic;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.session.Feed;
import io.ssyncd.table.SessionTable;
import io.ssyncd.table.TableView;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Creates and wires together all components of a member. {@link NodeTicks} drives them, and {@link
 * NodeEnd} shuts them down.
 */
public final class NodeParts {
  /**
   * Listeners are told that the quorum is lost after it has been missing for this many election
   * timeouts.
   */
  private static final int ELECTIONS_WITHOUT_QUORUM = 4;

  final NodeConfig config;
  final NodeTuning tuning;
  final ReplicatedLog raft;
  final SessionTable table;
  final DataDirectory directory;
  public final OutOfService outOfService;
  private volatile LogConfig named;
  final NodeThreads threads;
  final TableLimits limits;
  public final Feeds feeds;
  final Promotion promotion;
  final LeaseKeeper lease;
  final Traffic traffic;
  final UnwrittenRecords unwritten;
  final Announcer announcer;
  final TrackUpdater track;
  public final Members members;
  final Successors successors;
  final ReadinessMonitor readiness;
  final ReadinessLog readinessLog = new ReadinessLog();
  public final TransferChecks transferChecks;
  final UpgradeGate gate;
  final ClusterServices services;
  public final Digests digests;
  public final Snapshots snapshots;
  public final Transfers transfers;
  public final LeadershipControl leadershipControl;
  final VipLeadershipFollower vipFollower;
  final LeadershipReturn leadershipReturn;
  final StallWatch stallWatch;
  final QuorumLossRecovery recovery;
  public final LeaderTermParts leaderTerms;
  public final Imports imports;
  final Proposer proposer;
  public final OperatorCommands operatorCommands;
  public final LocalClears clears;
  final PurgedFiles purgedFiles;
  public final Purges purges;
  final Freshness freshness;
  public final OperatorWrites writes;
  final FollowerTraffic followerTraffic = new FollowerTraffic();
  public final StatusView status;
  final Changes changes;
  public final FollowerWrites followerWrites;
  final SessionMerge merge;
  public final TableDiffs diffs;
  final RecordsClock recordsClock;
  public final LeaderChanges leaders;
  public final Histories histories;
  public final NodeTicks ticks;

  /**
   * The listeners and status contributors that the embedding program registered.
   *
   * @param listeners notified of state changes
   * @param beside components that add warnings and queues to the status
   */
  public record Audience(List<NodeChange.Listener> listeners, List<StatusPart> beside) {}

  public NodeParts(
      NodeConfig config,
      NodeTuning tuning,
      ReplicatedLog raft,
      SessionTable table,
      ClusterServices services,
      List<EndpointFactory> endpoints,
      VipWatch.Host host,
      DataDirectory directory,
      Audience audience) {
    this.config = config;
    this.named = config.log();
    this.tuning = tuning;
    this.raft = raft;
    this.table = table;
    this.services = services;
    this.directory = directory;
    this.outOfService = new OutOfService(config.dataDirectory());
    this.threads = NodeThreads.of(config.name());
    NodeLoop loop = threads.node();
    this.limits = new TableLimits(config.limits(), table);
    this.feeds =
        new Feeds(
            config.witness() ? List.of() : config.feeds(),
            table,
            loop,
            tuning.writeMost(),
            config.promotion().write(),
            endpoints,
            new FeedNews());
    this.traffic =
        new Traffic(config, host, threads.watch(), () -> loop.execute(this::trafficMoved));
    this.members = new Members(raft, config.name(), tuning.noticeAge(), config.clockLimit());
    this.successors = new Successors(members, config.name(), addressFollows(config), services::lag);
    this.gate = new UpgradeGate(members, table, services.all().keySet());
    this.proposer = new Proposer(raft, table, gate, loop, tuning);
    this.recordsClock = new RecordsClock(HostClock.system(), this::recordsMoved);
    TableView toWrite = new RecordsInOwnTime(table, recordsClock::aheadMs);
    raft.preferHeirs(successors.merit());
    this.purgedFiles = new PurgedFiles(raft);
    this.purges = new Purges(config, raft, table, proposer, members, purgedFiles);
    this.digests = new Digests(proposer, table, members, loop, tuning, config.digestEvery());
    this.snapshots = new Snapshots(config, limits, table, proposer);
    this.transfers = new Transfers(config, tuning, loop, raft, members, successors, services);
    this.vipFollower = new VipLeadershipFollower(config, tuning, transfers);
    this.leaderTerms =
        new LeaderTermParts(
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
            transfers,
            recordsClock);
    this.promotion =
        new Promotion(
            config,
            tuning,
            loop,
            proposer,
            table,
            () -> config.witness() || outOfService.is(),
            leaderTerms,
            this::stateChanged);
    this.imports = new Imports(config.name(), loop, promotion, raft, table);
    this.freshness = new Freshness(directory);
    this.writes =
        new OperatorWrites(
            config,
            proposer,
            raft,
            toWrite,
            feeds,
            freshness,
            promotion::leaderTerm,
            () -> loop.execute(this::lastKnownWritten));
    this.clears = new LocalClears(raft, feeds, loop);
    this.recovery =
        new QuorumLossRecovery(
            config,
            tuning,
            loop,
            transfers,
            feeds,
            writes::write,
            traffic::vip,
            new ClusterContents(table, freshness, clears::isReady),
            members);
    TransferDelay transferDelay =
        new TransferDelay(config.name(), loop, raft, members, recovery::hasUncommittedChanges);
    this.leadershipControl =
        new LeadershipControl(
            config, transferDelay, transfers, outOfService, this::maintenanceModeSet);
    this.unwritten = new UnwrittenRecords(config, table, feeds);
    this.readiness =
        new ReadinessMonitor(
            config,
            new ReadinessMonitor.Inputs(
                raft,
                table,
                limits,
                feeds,
                unwritten,
                services,
                members,
                promotion::view,
                traffic::vip,
                this::vipReadiness,
                outOfService::is,
                clears::isReady,
                new StandbyProxyMarker(config.dataDirectory(), threads.keep()::execute)));
    this.transferChecks =
        new TransferChecks(
            config.name(),
            raft,
            members,
            successors,
            readiness::own,
            () -> traffic.vip().holds() || feeds.hasClients(),
            config.promotion().drawsAddress());
    this.leadershipReturn = new LeadershipReturn(config, raft, members, successors, transfers);
    this.track =
        new TrackUpdater(
            config,
            outOfService,
            raft,
            threads.track(),
            promotion::view,
            readiness::own,
            feeds,
            traffic,
            members,
            successors,
            recovery::hasUncommittedChanges,
            transfers,
            table,
            unwritten,
            leadershipReturn);
    this.announcer =
        new Announcer(
            raft,
            promotion::view,
            feeds,
            traffic,
            digests,
            gate,
            services,
            recovery::hasUncommittedChanges,
            purgedFiles,
            readiness);
    this.changes =
        new Changes(
            raft,
            promotion::view,
            config.log().electionTimeout().multipliedBy(ELECTIONS_WITHOUT_QUORUM),
            audience.listeners());
    this.lease = new LeaseKeeper(raft, loop, config.log().electionTimeout());
    Commands commands = new Commands(proposer, table, tuning.commandMost());
    KnownFarms farms = new KnownFarms(config, feeds::configured, raft, table);
    this.operatorCommands = new OperatorCommands(config, farms, commands, clears);
    this.diffs =
        new TableDiffs(
            raft, table, config.name(), mark -> proposer.propose(mark, tuning.commandMost()));
    this.leaders = new LeaderChanges(tuning.noticeAge());
    this.histories = new Histories(raft, new PlaceAliases(feeds));
    this.followerWrites =
        new FollowerWrites(config, toWrite, feeds, loop, clears::isReady, traffic::vip);
    this.merge =
        new SessionMerge(
            config.name(),
            raft,
            table,
            recordsClock::aheadMs,
            () -> gate.isOpen(UpgradeGate.LABELS),
            traffic,
            promotion::feeds,
            new SessionMerge.Threads(loop, threads.ingest(), threads.watch()));
    this.status =
        new StatusView(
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
            this::address,
            traffic,
            Arrays.asList(
                this::membersDiffer,
                vipFollower::warning,
                recovery::warning,
                transfers::warning,
                transfers::deafWarning,
                followerTraffic::warning,
                followerWrites::warning,
                track::warning,
                unwritten::warning,
                snapshots::warning,
                clears::warning,
                directory::warning,
                this::halt),
            () -> Stream.concat(Stream.of(merge), audience.beside().stream()));
    this.stallWatch = new StallWatch(this);
    this.ticks = new NodeTicks(this);
  }

  /**
   * Applies a reloaded configuration; see {@link io.ssyncd.node.SyncNode#exchange}. Thread-safe.
   */
  public void exchange(NodeConfig next, List<EndpointFactory> kinds, Predicate<Feed> again) {
    named = next.log();
    limits.exchange(next.limits());
    readiness.reconfigure(next);
    threads
        .node()
        .execute(
            () -> {
              followerWrites.exchange(next.materialise());
              if (!config.witness()) {
                feeds.exchange(next.feeds(), kinds, again);
              }
            });
  }

  /**
   * Returns whether the VIP is assumed to follow the leader, which is the case unless leadership is
   * configured to follow the VIP.
   */
  private static boolean addressFollows(NodeConfig config) {
    return !config.promotion().following().leadership();
  }

  // The following callbacks break construction cycles by forwarding to components that are created
  // later.

  private Readiness vipReadiness() {
    return traffic.readiness(track.writtenValue()).worse(track.readiness());
  }

  private void trafficMoved() {
    ticks.trafficMoved();
  }

  private void stateChanged() {
    ticks.stateChanged();
  }

  private void maintenanceModeSet() {
    ticks.serviceChanged();
  }

  private void lastKnownWritten() {
    track.lastKnownWritten();
  }

  /**
   * Makes standby sync compare all records again, because a new clock offset changes their local
   * timestamps.
   */
  private void recordsMoved() {
    followerWrites.restored(table.appliedIndex());
  }

  /** Returns a warning if the Raft membership differs from the configured members, or null. */
  @Nullable Warning membersDiffer() {
    return MemberDifferences.warning(named, raft.members()).orElse(null);
  }

  private @Nullable Warning halt() {
    return ticks.halt();
  }

  private NodeStatus.AddressStatus address() {
    TrackPolicy.Told told = track.track();
    return new NodeStatus.AddressStatus(
        told == null ? null : told.value(),
        told == null ? null : told.why(),
        traffic.vip().word(),
        traffic.instances(),
        vipFollower.moves(),
        traffic.lines(),
        traffic.malformed());
  }

  /**
   * Updates the forwarding queues and the leader's state when the replication of a farm or record
   * kind starts or stops.
   */
  private final class FeedNews implements Feeds.Listener {
    @Override
    public void opened(LocalFeed feed) {
      merge.opened(feed);
      LeaderFeeds leading = promotion.feeds();
      if (leading != null) {
        leading.add(feed);
        promotion.advance();
      }
    }

    @Override
    public void closing(LocalFeed feed) {
      merge.closing(feed);
      LeaderFeeds leading = promotion.feeds();
      if (leading != null) {
        leading.remove(feed.feed());
        promotion.advance();
      }
    }
  }
}
