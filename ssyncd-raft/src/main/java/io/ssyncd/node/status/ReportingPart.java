package io.ssyncd.node.status;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.collect.LastResult;
import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Warning;
import io.ssyncd.node.admin.OperatorCommands;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.health.Health;
import io.ssyncd.node.internal.LeaderChange;
import io.ssyncd.node.internal.NodeChange;
import io.ssyncd.node.internal.NodeChangeListener;
import io.ssyncd.node.internal.StatusPart;
import io.ssyncd.node.leader.Leadership;
import io.ssyncd.node.members.MembershipMismatchCheck;
import io.ssyncd.node.members.WarningRegistry;
import io.ssyncd.node.members.WarningRegistry.Section;
import io.ssyncd.node.policy.PolicySettings;
import io.ssyncd.node.replication.LeaderPromotion;
import io.ssyncd.node.replication.Replication;
import io.ssyncd.node.vip.VipFlapDetector;
import io.ssyncd.node.warning.ClusterWarning;
import io.ssyncd.node.warning.RecordWarning;
import io.ssyncd.node.warning.WarningField;
import io.ssyncd.node.warning.WarningSubjectNames;
import io.ssyncd.session.Feed;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports this member's state to operators, listeners and the other members. Call its methods on
 * the node thread, unless they say otherwise.
 */
public final class ReportingPart implements Reporting {
  private static final Logger log = LoggerFactory.getLogger(Reporting.class);

  private final MemberContext context;
  private final Cluster cluster;
  private final Replication replication;
  private final Health health;
  private final WarningRegistry registry;
  private final NodeConfig config;
  private final NodeStatusAssembler status;
  private final MemberStatusPublisher publisher;
  private final LeaderChangeHistory leaders;
  private final VipFlapDetector vipFlaps;
  private final GracePeriod quorumGracePeriod;
  private final List<NodeChangeListener> listeners;
  private volatile LastResult<List<LogMember>, Optional<Warning>> membershipMismatch;
  private volatile @Nullable Warning haltWarning;
  private @Nullable NodeState reportedState;
  private boolean quorum;

  public ReportingPart(
      MemberContext context,
      WarningRegistry registry,
      Cluster cluster,
      Replication replication,
      Health health,
      OperatorCommands commands,
      Leadership leadership,
      Extensions extensions) {
    this.context = context;
    this.registry = registry;
    this.cluster = cluster;
    this.replication = replication;
    this.health = health;
    config = context.config();
    membershipMismatch = MembershipMismatchCheck.against(config.log());
    vipFlaps = new VipFlapDetector(config.promotion().following().holdDown());
    leaders = new LeaderChangeHistory(context.runtime(), context.tuning().memberStatusMaxAge());
    listeners = extensions.listeners();
    long minOutageMs = PolicySettings.of(config, context.tuning()).minOutage();
    quorumGracePeriod = new GracePeriod(Duration.ofMillis(minOutageMs));
    List<StatusPart> parts = extensions.statusParts();
    Instant now = context.runtime().now();
    status =
        new NodeStatusAssembler(
            context, registry, cluster, replication, health, leadership, vipFlaps, parts, now);
    publisher =
        new MemberStatusPublisher(
            context, registry, cluster, replication, health, commands, leadership);
    registry.add(Section.CLUSTER, () -> membershipMismatchWarning().orElse(null));
    registry.add(Section.CLUSTER, vipFlaps::warning);
    registry.add(Section.DAEMON, () -> haltWarning);
    // Scripts stop a farm's replication just before they shut it down, so one poll proves nothing.
    registry.addPolled(Section.DAEMON, this::findForgottenStops, this::warningIfStillStopped);
    registry.addAll(
        Section.DAEMON, () -> parts.stream().flatMap(part -> part.warnings().stream()).toList());
  }

  @Override
  public NodeStatus currentStatus() {
    return status.currentStatus();
  }

  @Override
  public List<LeaderChange> leaderChanges() {
    return leaders.newestFirst();
  }

  /** Starts to sample the warnings. Call once, on any thread. */
  public void start() {
    registry.startSampling(
        context, status::ownWarnings, () -> context.loop().execute(this::publish));
  }

  /** Thread-safe. */
  public void reconfigure(NodeConfig next) {
    membershipMismatch = MembershipMismatchCheck.against(next.log());
  }

  /** Thread-safe. */
  public void onHalted(String reason) {
    haltWarning = ClusterWarning.HALTED.createWarning(reason);
  }

  public void tick(LogStatus now) {
    recordVipLocation(now);
    notifyIfQuorumChanged(now);
    updateLeaderChangeHistory(now);
  }

  /** Publishes the status message, and logs the changes of readiness. */
  public void refresh() {
    publish();
    registry.logReadinessChanges(cluster.members().readinessByMember(health.reportedReadiness()));
  }

  public void onPromotionStateChanged() {
    notifyIfStateChanged();
    updateLeaderChangeHistory(context.raft().status());
  }

  private void recordVipLocation(LogStatus now) {
    // A killed keepalived leaves the address on the interface, although traffic goes elsewhere.
    boolean here = cluster.holdsVip() && !cluster.vipMonitor().isKeepalivedUnexpectedlyStopped();
    boolean leads = context.name().equals(now.leader());
    boolean followedLeader =
        !config.promotion().following().leadership()
            && (here ? leads : now.quorum() && now.leader() != null && !leads);
    vipFlaps.record(here, followedLeader, context.runtime().nanoTime());
  }

  private void updateLeaderChangeHistory(LogStatus now) {
    leaders.updateFromRaftStatus(
        now,
        leader ->
            leader.equals(context.name())
                ? replication.promotion().state()
                : cluster.members().state(leader));
  }

  private Optional<Warning> membershipMismatchWarning() {
    return membershipMismatch.of(List.copyOf(context.raft().members()));
  }

  /** Sends this member's status message to the other members if it has changed. */
  public void publish() {
    publisher.publish();
  }

  /** Like {@link #publish}, but ignores the fields that change with every commit. */
  public void publishIgnoringProgress() {
    publisher.publishIgnoringProgress();
  }

  /** Tells the other members that the node thread is stalled. Thread-safe. */
  public void publishStalledStatus() {
    publisher.publishStalledStatus();
  }

  /**
   * Notifies the listeners if this member's {@link NodeState} has changed, for example from
   * FOLLOWER to ELECTED. Call after every state transition.
   */
  public void notifyIfStateChanged() {
    NodeState now = replication.promotion().state();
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
  private void notifyIfQuorumChanged(LogStatus current) {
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
    LeaderPromotion.Snapshot view = replication.promotion();
    LogStatus current = context.raft().status();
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
    for (NodeChangeListener listener : listeners) {
      try {
        listener.changed(change);
      } catch (RuntimeException e) {
        log.error(
            "Internal error in {} while it handled the event \"{}\".", listener, change.what(), e);
      }
    }
  }

  /**
   * Finds the feeds that an operator has stopped while this host's proxy or rules still take new
   * clients. They do not affect readiness, because no other member would be a better leader.
   */
  private List<Feed> findForgottenStops() {
    return config.witness() || !cluster.mayHoldVip()
        ? List.of()
        : stoppedFeedsInUse().stream().filter(replication.feeds()::takesNewClients).toList();
  }

  /**
   * The log remembers a stop forever. An operator retires it by removing the farm from the
   * configuration and clearing its records. A pair has no configuration that lists its farms.
   */
  private List<Feed> stoppedFeedsInUse() {
    Set<Feed> stopped = context.table().stoppedFeeds();
    if (stopped.isEmpty() || config.log().pairing().isPresent()) {
      return List.copyOf(stopped);
    }
    Set<Feed> inUse = new HashSet<>(replication.feeds().configuredFeeds());
    context.table().counts().keySet().forEach(scope -> inUse.add(Feed.of(scope)));
    return stopped.stream().filter(inUse::contains).toList();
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
