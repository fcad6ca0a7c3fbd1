package io.ssyncd.node.status;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogStatus;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.LeaderChange;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeChange;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.StatusPart;
import io.ssyncd.node.Warning;
import io.ssyncd.node.admin.OperatorCommands;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.health.Health;
import io.ssyncd.node.leader.Leadership;
import io.ssyncd.node.members.FarmHealth;
import io.ssyncd.node.members.MemberStatusCodec;
import io.ssyncd.node.members.MemberStatusMessage;
import io.ssyncd.node.members.MembershipMismatchCheck;
import io.ssyncd.node.members.WarningRegistry;
import io.ssyncd.node.members.WarningRegistry.Section;
import io.ssyncd.node.peer.ActiveActiveEndpoint;
import io.ssyncd.node.policy.PolicySettings;
import io.ssyncd.node.replication.LeaderPromotion;
import io.ssyncd.node.replication.Replication;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.vip.VipFlapDetector;
import io.ssyncd.node.warning.ClusterWarning;
import io.ssyncd.node.warning.RecordWarning;
import io.ssyncd.node.warning.WarningField;
import io.ssyncd.node.warning.WarningSubjectNames;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.StringJoiner;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports this member's state to operators, listeners and the other members. Call its methods on
 * the node thread, unless they say otherwise.
 */
public final class Reporting {
  /** The software version from the jar's manifest; null if the class was not loaded from a jar. */
  private static final @Nullable String RELEASE =
      Reporting.class.getPackage().getImplementationVersion();

  private static final Logger log = LoggerFactory.getLogger(Reporting.class);
  private final NodeStatusAssembler status;
  private final LeaderChangeHistory leaders;
  private final MemberContext context;
  private final Cluster cluster;
  private final LeaderPromotion promotion;
  private final WarningRegistry warnings;
  private final VipFlapDetector vipFlaps;

  private final ReplicatedLog raft;
  private final LocalFeedRegistry feeds;
  private final Leadership leadership;
  private final OperatorCommands commands;
  private final Health health;
  private final long startedMs;
  private final GracePeriod quorumGracePeriod;
  private final List<NodeChange.Listener> listeners;
  private volatile LogConfig configuredMembership;
  private volatile @Nullable Warning haltWarning;
  private @Nullable MemberStatusMessage last;
  private byte[] published = new byte[0];
  private @Nullable NodeState reportedState;
  private boolean quorum;

  /** What the embedding program has registered. Both lists are thread-safe, and may grow later. */
  public record Extensions(List<NodeChange.Listener> listeners, List<StatusPart> statusParts) {}

  public Reporting(
      MemberContext context,
      WarningRegistry warnings,
      Cluster cluster,
      Replication replication,
      Health health,
      OperatorCommands commands,
      Leadership leadership,
      Extensions extensions) {
    feeds = replication.feeds();
    List<StatusPart> parts = extensions.statusParts();
    this.context = context;
    this.cluster = cluster;
    promotion = replication.promotion();
    this.health = health;
    this.commands = commands;
    this.leadership = leadership;
    raft = context.raft();
    configuredMembership = context.config().log();
    this.warnings = warnings;
    vipFlaps = new VipFlapDetector(context.config().promotion().following().holdDown());
    leaders = new LeaderChangeHistory(context.runtime(), context.tuning().memberStatusMaxAge());
    listeners = extensions.listeners();
    long minOutageMs = PolicySettings.of(context.config(), context.tuning()).minOutage();
    quorumGracePeriod = new GracePeriod(Duration.ofMillis(minOutageMs));
    startedMs = context.runtime().currentTimeMillis();
    status =
        new NodeStatusAssembler(
            context, cluster, replication, health, leadership, vipFlaps, warnings, parts);
    warnings.add(Section.CLUSTER, () -> membershipMismatchWarning().orElse(null));
    warnings.add(Section.CLUSTER, vipFlaps::warning);
    warnings.add(Section.DAEMON, () -> haltWarning);
    // Scripts stop a farm's replication just before they shut it down, so one poll proves nothing.
    warnings.addPolled(Section.DAEMON, this::findForgottenStops, this::warningIfStillStopped);
    warnings.addAll(
        Section.DAEMON, () -> parts.stream().flatMap(part -> part.warnings().stream()).toList());
  }

  /** Thread-safe. */
  public NodeStatus currentStatus() {
    return status.currentStatus();
  }

  /** Returns the newest change first. Thread-safe. */
  public List<LeaderChange> leaderChanges() {
    return leaders.newestFirst();
  }

  /** Starts to sample the warnings. Call once, on any thread. */
  public void start() {
    NodeLoop sampler = context.threads().faults();
    Duration interval = context.tuning().memberStatusInterval();
    warnings.startSampling(
        sampler, interval, status::ownWarnings, () -> context.loop().execute(this::publish));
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
    boolean here = cluster.holdsVip() && !cluster.vipMonitor().isKeepalivedUnexpectedlyStopped();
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
                : cluster.members().state(leader));
  }

  public void logReadinessChanges() {
    warnings.logReadinessChanges(cluster.members().readinessByMember(health.reportedReadiness()));
  }

  /** Logs membership problems once per change. The status output shows them continuously. */
  public void logMembershipChanges() {
    StringJoiner now = new StringJoiner("; ");
    Optional.ofNullable(raft.outside()).ifPresent(now::add);
    membershipMismatchWarning().map(Warning::text).ifPresent(now::add);
    warnings.logChange(
        ClusterWarning.MEMBERS_DIFFER,
        now.toString(),
        "This member belongs to the cluster, and "
            + context.config().log().audience().choose("ssyncd.conf", "members(...)")
            + " lists the same members.");
  }

  private Optional<Warning> membershipMismatchWarning() {
    return MembershipMismatchCheck.membershipMismatchWarning(
        configuredMembership, context.raft().members());
  }

  /** Sends this member's status message to the other members if it has changed. */
  public void publish() {
    MemberReadiness readiness = health.reportedReadiness();
    if (leadership.localFacts().stopping()) {
      // This keeps the successor from handing leadership back.
      readiness =
          readiness.with(
              MemberReadiness.DAEMON, Readiness.unavailable("the member is shutting down"));
    }
    publish(
        new MemberStatusMessage(
            raft.status().appliedIndex(),
            promotion.snapshot().state(),
            cluster.holdsVip(),
            leadership.lastDecision().unreplicated(),
            startedMs,
            FarmHealth.of(readiness),
            configurationDigests(),
            commands.lastCompletedPurgeIndex(),
            cluster.digests().ownDigest(),
            cluster.gate().supportedFormats(),
            backendStatesByFarm(),
            cluster.services().statusMessagesByServiceCode(),
            readiness,
            health.probeReport(),
            availableHostFeatures(),
            cluster.vipMonitor().keepalivedReport(),
            RELEASE,
            warnings.faultReport(),
            leadership.localFacts().hasRecords(),
            health.servingRecord().lastServedMs(),
            feeds
                .findActiveActiveEndpoint()
                .filter(ActiveActiveEndpoint::isActiveActive)
                .map(
                    endpoint ->
                        new MemberStatusMessage.ActiveActive(
                            endpoint.lag().toMillis(), endpoint.isRefilling()))
                .orElse(null)));
  }

  /**
   * Republishes the last status message, marked as unavailable, while the node thread is stalled.
   * Thread-safe. The next {@link #publish()} replaces that message.
   */
  public synchronized void publishStalledStatus() {
    MemberStatusMessage message = last;
    if (message == null) {
      return;
    }
    MemberReadiness readiness =
        message
            .readiness()
            .with(
                MemberReadiness.DAEMON, Readiness.unavailable("the member's main loop is stalled"));
    publish(
        new MemberStatusMessage(
            message.appliedIndex(),
            message.state(),
            cluster.holdsVip(),
            message.servedWithoutQuorum(),
            startedMs,
            FarmHealth.of(readiness),
            message.configurations(),
            message.purgedIndex(),
            message.stateDigest(),
            message.supportedFormats(),
            message.maintenance(),
            message.services(),
            readiness,
            message.probes(),
            message.parts(),
            message.keepalived(),
            RELEASE,
            warnings.faultReport(),
            message.hasRecords(),
            message.lastServedMs(),
            message.activeActive()));
  }

  private synchronized void publish(MemberStatusMessage message) {
    if (message.equals(last)) {
      return;
    }
    last = message;
    byte[] encoded = MemberStatusCodec.encode(message);
    if (!Arrays.equals(encoded, published)) {
      published = encoded;
      raft.publish(encoded);
    }
  }

  private Set<String> availableHostFeatures() {
    Set<String> available = new HashSet<>();
    for (LocalFeed local : feeds.allFeeds()) {
      Map<String, Boolean> features = local.optionalHostFeatures();
      available.addAll(Lists.filter(features.keySet(), name -> features.getOrDefault(name, false)));
    }
    return available;
  }

  private SortedMap<String, String> configurationDigests() {
    SortedMap<String, String> configurations = new TreeMap<>();
    for (LocalFeed local : feeds.allFeeds()) {
      if (local.feed().kind().isProxy()) {
        local
            .queryEndpoint(Endpoint::configurationDigest, Optional.<String>empty())
            .ifPresent(digest -> configurations.put(local.feed().name(), digest));
      }
    }
    return configurations;
  }

  private SortedMap<String, Bytes> backendStatesByFarm() {
    SortedMap<String, Bytes> maintenance = new TreeMap<>();
    for (LocalFeed local : feeds.allFeeds()) {
      if (local.isIngesting()) {
        local
            .queryEndpoint(Endpoint::maintenance, Optional.<Bytes>empty())
            .ifPresent(backendState -> maintenance.put(local.feed().name(), backendState));
      }
    }
    return maintenance;
  }

  /**
   * Notifies the listeners if this member's {@link NodeState} has changed, for example from
   * FOLLOWER to ELECTED. Call after every state transition.
   */
  public void notifyIfStateChanged() {
    NodeState now = promotion.snapshot().state();
    NodeState before = reportedState;
    if (now != before) {
      reportedState = now;
      notifyListeners(NodeChange.What.STATE, before);
    }
  }

  /**
   * Notifies the listeners if the quorum was lost or regained. A loss is reported only after it has
   * lasted for {@link #quorumGracePeriod}, which an election does not. Call this method at a much
   * shorter interval.
   */
  public void notifyIfQuorumChanged(LogStatus current) {
    long now = context.runtime().nanoTime();
    if (current.quorum()) {
      quorumGracePeriod.restart(now);
    }
    if (current.quorum() && !quorum) {
      quorum = true;
      notifyListeners(NodeChange.What.QUORUM_BACK, reportedState);
    } else if (quorum && quorumGracePeriod.hasExpired(now)) {
      quorum = false;
      notifyListeners(NodeChange.What.QUORUM_LOST, reportedState);
    }
  }

  private void notifyListeners(NodeChange.What what, @Nullable NodeState previous) {
    LeaderPromotion.Snapshot view = promotion.snapshot();
    LogStatus current = raft.status();
    NodeChange change =
        new NodeChange(
            what,
            view.state(),
            previous,
            view.since(),
            current.term(),
            view.epoch(),
            current.leader(),
            current.quorum());
    for (NodeChange.Listener listener : listeners) {
      try {
        listener.changed(change);
      } catch (RuntimeException e) {
        log.error(
            "Internal error in {} while it handled the event \"{}\".", listener, change.what(), e);
      }
    }
  }

  /**
   * The log remembers a stop forever. An operator retires it by removing the farm from the
   * configuration and clearing its records. A pair has no configuration that lists its farms.
   */
  private List<Feed> stoppedFeedsInUse() {
    Set<Feed> stopped = context.table().stoppedFeeds();
    if (stopped.isEmpty() || context.config().log().pairing().isPresent()) {
      return List.copyOf(stopped);
    }
    Set<Feed> inUse = new HashSet<>(feeds.configuredFeeds());
    context.table().counts().keySet().forEach(scope -> inUse.add(Feed.of(scope)));
    return stopped.stream().filter(inUse::contains).toList();
  }

  /**
   * Finds the feeds that an operator has stopped while this host's proxy or rules still take new
   * clients. They do not affect readiness, because no other member would be a better leader.
   */
  private List<Feed> findForgottenStops() {
    return context.config().witness() || !cluster.mayHoldVip()
        ? List.of()
        : stoppedFeedsInUse().stream().filter(feeds::takesNewClients).toList();
  }

  private @Nullable Warning warningIfStillStopped(Feed feed) {
    String subject = WarningSubjectNames.subjectForFeed(feed);
    return context.table().stoppedFeeds().contains(feed)
        ? RecordWarning.STOPPED_BUT_SERVING.createWarning(
            "Replication of %s is stopped, but %s still accepts its clients. A failover would lose their sessions."
                .formatted(subject, context.name()),
            WarningField.SUBJECT.withValue(subject))
        : null;
  }
}
