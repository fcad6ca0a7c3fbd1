package io.ssyncd.node.health;

import io.ssyncd.log.LogMember;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.base.ServingRecord;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.feed.FeedReadiness;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.feed.StandbyRunsProxiesMarkerFile;
import io.ssyncd.node.feed.UnrestorableRecordsCheck;
import io.ssyncd.node.ingest.RecordLimiter;
import io.ssyncd.node.probe.ProbeMonitor;
import io.ssyncd.node.replication.LeaderPromotion;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.vip.KeepalivedAgreement;
import io.ssyncd.node.vip.TrackFileUpdater;
import io.ssyncd.node.warning.WarningSubjectNames;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Computes this member's readiness for a failover. The choice of leader, the track file, the member
 * status message and {@code status} all use this one result. {@link #recompute} runs on the node
 * thread, and any thread may read the result.
 */
public final class ReadinessMonitor {

  /**
   * The maximum age of the computed readiness. An older value means that the node thread is
   * stalled, so the member reports itself as not ready.
   */
  private static final Duration MAX_AGE = Duration.ofSeconds(3);

  private final MemberRuntime runtime;
  private final NodeConfig config;
  private final MemberContext context;
  private final Cluster cluster;
  private final StandbyRunsProxiesMarkerFile marker;
  private final ReadinessInputs inputs;
  private volatile NodeConfig.Materialise standbySyncConfig;
  private volatile CachedReadiness result;

  private record CachedReadiness(
      MemberReadiness localReadiness, MemberReadiness reportedReadiness, long computedAtNanos) {}

  /** The components of this host from which its failover readiness is computed. */
  public record ReadinessInputs(
      RecordLimiter limits,
      LocalFeedRegistry feeds,
      LeaderPromotion promotion,
      UnrestorableRecordsCheck unrestorableRecords,
      ProbeMonitor probes,
      TrackFileUpdater track,
      ServingRecord servingRecord) {}

  public ReadinessMonitor(MemberContext context, Cluster cluster, ReadinessInputs inputs) {
    this.context = context;
    this.runtime = context.runtime();
    this.config = context.config();
    this.cluster = cluster;
    this.marker =
        new StandbyRunsProxiesMarkerFile(
            config.dataDirectory(), context.threads().persistence()::execute);
    this.inputs = inputs;
    this.standbySyncConfig = config.materialise();
    MemberReadiness first =
        MemberReadiness.of(
            Map.of(
                MemberReadiness.DAEMON,
                Readiness.catchingUp("the member is starting", 0, Duration.ZERO)));
    this.result = new CachedReadiness(first, first, runtime.nanoTime());
  }

  public void reconfigure(NodeConfig next) {
    standbySyncConfig = next.materialise();
  }

  /**
   * Returns this host's readiness to serve clients, without cluster-wide problems ({@link
   * MemberReadiness#CLUSTER}).
   */
  public MemberReadiness localReadiness() {
    return result.localReadiness();
  }

  /**
   * Returns the readiness that this member reports to operators and to the other members, including
   * cluster-wide problems.
   */
  public MemberReadiness reportedReadiness() {
    CachedReadiness last = result;
    return runtime.nanoTime() - last.computedAtNanos() < MAX_AGE.toNanos()
        ? last.reportedReadiness()
        : last.reportedReadiness()
            .with(MemberReadiness.DAEMON, Readiness.notReady("the member's main loop is stalled"));
  }

  /** Computes the readiness again. Call it several times a second. */
  public void recompute() {
    long now = runtime.nanoTime();
    boolean leads = inputs.promotion().snapshot().leads();
    Map<String, Readiness> subjects = new TreeMap<>();
    if (!config.witness()) {
      addReadinessOfFarmsAndKernelTables(subjects, leads, now);
      inputs
          .unrestorableRecords()
          .readinessByFarmOrRecordKind(cluster.members::isReplicatedByAnyPeer)
          .forEach(subjects::putIfAbsent);
      subjects.putAll(cluster.services.readiness());
      subjects.putAll(inputs.probes().readiness());
      addResourceIfNotReady(subjects, MemberReadiness.VIP, readinessToHoldVip());
      if (config.promotion().verifiesHandovers()) {
        addResourceIfNotReady(
            subjects, MemberReadiness.HANDOVER, inputs.servingRecord().readiness());
      }
      if (cluster.outvoted.isSet()) {
        // As the leader, this member would spread its state through snapshots. This impact causes a
        // handover even without a VIP, but withdraws no proxy.
        subjects.put(
            "replica", Readiness.notReplicating("the member's state differs from the majority's"));
      }
      if (context.maintenanceMode().isEnabled()) {
        subjects.put(
            MemberReadiness.MAINTENANCE,
            Readiness.unavailable("the member is in maintenance mode"));
      }
    }
    MemberReadiness own = MemberReadiness.of(subjects);
    inputs.servingRecord().update(appearsToServe(own), runtime.currentTimeMillis());
    addResourceIfNotReady(
        subjects,
        MemberReadiness.CLUSTER,
        readinessOfClusterConnectivity()
            .worseOf(leads ? checkLeaderCanReplicate() : Readiness.READY)
            .worseOf(readinessOfSessionForwarding(now)));
    result = new CachedReadiness(own, MemberReadiness.of(subjects), now);
  }

  /** Returns whether keepalived would give the VIP to this member. */
  private Readiness readinessToHoldVip() {
    KeepalivedAgreement agreement = cluster.members.keepalivedAgreement();
    return cluster
        .vipMonitor
        .readinessToTakeVip(
            inputs.track().value(), agreement.findPeerWithKeepalived(config.name()).orElse(null))
        .worseOf(inputs.track().readiness())
        .worseOf(agreement.readinessOf(config.name()));
  }

  private boolean appearsToServe(MemberReadiness own) {
    return inputs.promotion().snapshot().state() == NodeState.INGESTING
        && !inputs.probes().isFailing()
        && own.resourcesWithProblems().values().stream()
            .noneMatch(problem -> problem.impact() == Readiness.Impact.OUTAGE);
  }

  /** Returns when this member last served successfully, in Unix milliseconds, or 0. */
  public long lastServedMs() {
    return inputs.servingRecord().lastServedMs();
  }

  public UnrestorableRecordsCheck unrestorableRecords() {
    return inputs.unrestorableRecords();
  }

  public ProbeMonitor probes() {
    return inputs.probes();
  }

  private static void addResourceIfNotReady(
      Map<String, Readiness> to, String resource, Readiness resourceReadiness) {
    if (resourceReadiness.state() != Readiness.State.READY) {
      to.put(resource, resourceReadiness);
    }
  }

  private void addReadinessOfFarmsAndKernelTables(
      Map<String, Readiness> readinessByResource, boolean isLeader, long nowNanos) {
    Map<Scope, Integer> counts = context.table().counts();
    List<Feed> configured = inputs.feeds().configuredFeeds();
    for (LocalFeed local : inputs.feeds().allFeeds()) {
      Feed feed = local.feed();
      FeedReadiness.RoleAndSettings setup =
          new FeedReadiness.RoleAndSettings(
              isLeader,
              cluster.startup.isCaughtUp(),
              configured.contains(feed),
              config.promotion().write().contains(feed.kind()),
              standbySyncConfig.keeps(feed),
              standbySyncConfig.pause(feed.kind()).compareTo(Readiness.MAX_DELAY) > 0,
              config.promotion().drawsAddress(),
              cluster.vipMonitor.vipWatch().holdsVip(),
              marker);
      Readiness own =
          local
              .readiness()
              .evaluate(
                  setup, context.table(), local.countRecordsDestinedForThisSink(counts), nowNanos);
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
              : cluster.members.findPeerWithRequiredFeature(part.getKey());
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
        context.raft().members().stream()
            .filter(member -> member.voter() && !member.reachable())
            .map(LogMember::name)
            .filter(name -> !name.equals(config.name()))
            .toList();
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
    long records = 0;
    for (LocalFeed local : inputs.feeds().allFeeds()) {
      records += local.changeForwardingSwitch().countOverdueForwardedRecords(nowNanos);
    }
    if (records == 0) {
      return Readiness.READY;
    }
    // Ignore the backlog of sessions to forward if the leader runs ssyncd 1.0.0, because that
    // release never accepts sessions from a standby. Such a leader is recognised by its status
    // message, which contains no readiness.
    boolean leaderMerges =
        cluster
            .members
            .find(context.raft().status().leader())
            .filter(leader -> leader.readiness().reported())
            .isPresent();
    return !leaderMerges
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
    if (!cluster.vipMonitor.vipWatch().mayHoldVip()) {
      return Readiness.notReplicating("the member is the leader but does not hold the VIP");
    }
    if (inputs.limits().sizeLimit().isFull()) {
      return Readiness.notReplicating(
          "the size limit of the replicated state was reached, so some records are not replicated");
    }
    for (LocalFeed local : inputs.feeds().allFeeds()) {
      Kind kind = local.feed().kind();
      List<String> outdated =
          kind.isReadByAll()
              ? List.of()
              : cluster.members.membersLackingSupportForLogFormat(kind.code());
      if (!outdated.isEmpty()) {
        return Readiness.notReplicating(
            kind.word()
                + " records are not replicated until you upgrade "
                + String.join(", ", outdated));
      }
    }
    for (Kind kind : Kind.values()) {
      if (inputs.limits().countLimit(kind).isFull()) {
        return Readiness.notReplicating(
            "the limit on "
                + kind.word()
                + " records was reached, so some records are not replicated");
      }
    }
    return Readiness.READY;
  }
}
