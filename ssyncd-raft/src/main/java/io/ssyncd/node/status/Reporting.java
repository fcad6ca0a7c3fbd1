package io.ssyncd.node.status;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogStatus;
import io.ssyncd.node.NodeChange;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.StatusPart;
import io.ssyncd.node.Warning;
import io.ssyncd.node.admin.OperatorCommands;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.health.Health;
import io.ssyncd.node.health.ReadinessMonitor;
import io.ssyncd.node.leader.Leadership;
import io.ssyncd.node.members.MembershipMismatchCheck;
import io.ssyncd.node.replication.LeaderPromotion;
import io.ssyncd.node.replication.Replication;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.vip.VipFlapDetector;
import io.ssyncd.node.warning.ClusterWarning;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Wires and drives the status and the warnings. Call its methods on the node thread, unless they
 * say otherwise.
 */
public final class Reporting {
  public final NodeStatusAssembler status;
  public final MemberStatusPublisher publisher;
  public final NodeStateChangeNotifier changes;
  public final LeaderChangeHistory leaders;
  private final MemberContext context;
  private final Cluster cluster;
  private final LeaderPromotion promotion;
  private final ReadinessMonitor readiness;
  private final WarningRegistry warnings;

  private final ForgottenStopCheck stops;
  private final VipFlapDetector vipFlaps;
  private volatile LogConfig configuredMembership;
  private volatile @Nullable Warning haltWarning;

  /** What the embedding program has registered. Both lists are thread-safe, and may grow later. */
  public record Extensions(List<NodeChange.Listener> listeners, List<StatusPart> statusParts) {}

  public Reporting(
      MemberContext context,
      Cluster cluster,
      Replication replication,
      Health health,
      OperatorCommands commands,
      Leadership leadership,
      Extensions extensions) {
    LocalFeedRegistry feeds = replication.feeds;
    List<StatusPart> parts = extensions.statusParts();
    this.context = context;
    this.cluster = cluster;
    promotion = replication.promotion;
    readiness = health.readiness;
    configuredMembership = context.config().log();
    warnings = new WarningRegistry(context.name());
    stops = new ForgottenStopCheck(context, cluster, feeds);
    vipFlaps = new VipFlapDetector(context.config().promotion().following().holdDown());
    leaders = new LeaderChangeHistory(context.runtime(), context.tuning().memberStatusMaxAge());
    changes =
        new NodeStateChangeNotifier(
            context,
            promotion,
            Duration.ofMillis(leadership.settings.minOutage()),
            extensions.listeners());
    publisher =
        new MemberStatusPublisher(
            context,
            cluster,
            promotion,
            feeds,
            leadership.controller,
            warnings,
            commands.purgeCompactor,
            readiness);
    status =
        new NodeStatusAssembler(
            context,
            cluster,
            promotion,
            feeds,
            readiness,
            replication.limits,
            vipFlaps,
            leadership.controller,
            warnings,
            () ->
                Stream.concat(
                    replication.merge.queues().stream(),
                    parts.stream().flatMap(part -> part.queues().stream())));

    warnings.addAll(feeds::warnings);
    warnings.addAll(() -> cluster.members.keepalivedAgreement().warnings());
    warnings.addAll(() -> cluster.vipMonitor.warnings().toList());
    warnings.addAll(leadership.controller::warnings);
    warnings.addAll(() -> health.probeMonitor.overview().warnings(context.runtime().now()));
    warnings.add(feeds::tooManyFeedsWarning);
    warnings.add(() -> membershipMismatchWarning().orElse(null));
    warnings.add(vipFlaps::warning);
    warnings.add(replication.followerTraffic::warning);
    warnings.add(replication.standbySync::syncLagWarning);
    warnings.add(health.track::warning);
    warnings.add(
        () ->
            health.track.guardNotice(
                cluster.vipMonitor,
                feeds.clientPorts(),
                health.probes.probes().stream().map(probe -> probe.port()).toList()));
    warnings.add(health.unrestorableRecords::unrestorableRecordsWarning);
    warnings.add(commands.snapshots::unfinishedRestoreWarning);
    warnings.add(commands.clears::clearFailureWarning);
    warnings.add(context.directory()::removedOrReplacedWarning);
    warnings.add(() -> haltWarning);
    warnings.addAll(stops::warnings);
    warnings.addAll(() -> parts.stream().flatMap(part -> part.warnings().stream()).toList());
  }

  /** Starts to sample the warnings. Call once, on any thread. */
  public void start() {
    NodeLoop sampler = context.threads().faults();
    Duration interval = context.tuning().memberStatusInterval();
    warnings.startSampling(
        sampler, interval, status::ownWarnings, () -> context.loop().execute(publisher::publish));
    sampler.scheduleRepeating(interval.multipliedBy(8), stops::poll);
  }

  /** Thread-safe. */
  public void reconfigure(NodeConfig next) {
    configuredMembership = next.log();
  }

  /** Thread-safe. */
  public void onHalted(String reason) {
    haltWarning = ClusterWarning.HALTED.createWarning(reason);
  }

  public void recordVipLocation(LogStatus now) {
    // A killed keepalived leaves the address on the interface, although traffic goes elsewhere.
    boolean here =
        cluster.vipMonitor.vipWatch().holdsVip()
            && !cluster.vipMonitor.isKeepalivedUnexpectedlyStopped();
    boolean leads = context.name().equals(now.leader());
    boolean followedLeader =
        !context.config().promotion().following().leadership()
            && (here ? leads : now.quorum() && now.leader() != null && !leads);
    vipFlaps.record(here, followedLeader, context.runtime().nanoTime());
  }

  public void updateLeaderChangeHistory(LogStatus now) {
    leaders.updateFromRaftStatus(
        now,
        leader ->
            leader.equals(context.name())
                ? promotion.snapshot().state()
                : cluster.members.state(leader));
  }

  public void logReadinessChanges() {
    warnings.logReadinessChanges(cluster.members.readinessByMember(readiness.reportedReadiness()));
  }

  /** Logs membership problems once per change. The status output shows them continuously. */
  public void logMembershipChanges() {
    String now =
        Stream.concat(
                Optional.ofNullable(context.raft().outside()).stream(),
                membershipMismatchWarning().map(Warning::text).stream())
            .collect(Collectors.joining("; "));
    warnings.logChange(
        ClusterWarning.MEMBERS_DIFFER,
        now,
        "This member belongs to the cluster, and "
            + context.config().log().audience().choose("ssyncd.conf", "members(...)")
            + " lists the same members.");
  }

  private Optional<Warning> membershipMismatchWarning() {
    return MembershipMismatchCheck.membershipMismatchWarning(
        configuredMembership, context.raft().members());
  }
}
