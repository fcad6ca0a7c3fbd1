package io.ssyncd.node.status;

import io.ssyncd.log.LogMember;
import io.ssyncd.log.LogStatus;
import io.ssyncd.log.ReplicaState;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.Role;
import io.ssyncd.log.collect.LastResult;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.node.DigestReport;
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
import io.ssyncd.node.feed.SinkState;
import io.ssyncd.node.health.Health;
import io.ssyncd.node.ingest.CapacityLimit;
import io.ssyncd.node.ingest.FeedIntake;
import io.ssyncd.node.ingest.IngestQueueCounters;
import io.ssyncd.node.leader.Leadership;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.FarmHealth;
import io.ssyncd.node.members.FaultReport;
import io.ssyncd.node.members.MemberStatusCodec;
import io.ssyncd.node.members.MemberStatusMessage;
import io.ssyncd.node.members.MembershipMismatchCheck;
import io.ssyncd.node.members.WarningRegistry;
import io.ssyncd.node.members.WarningRegistry.Section;
import io.ssyncd.node.peer.ActiveActiveEndpoint;
import io.ssyncd.node.policy.Decision;
import io.ssyncd.node.policy.PolicySettings;
import io.ssyncd.node.replication.LeaderPromotion;
import io.ssyncd.node.replication.Replication;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.vip.TrackFile;
import io.ssyncd.node.vip.VipFlapDetector;
import io.ssyncd.node.warning.ClusterWarning;
import io.ssyncd.node.warning.RecordWarning;
import io.ssyncd.node.warning.WarningField;
import io.ssyncd.node.warning.WarningSubjectNames;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.table.SessionTable;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.TreeSet;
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

  private final LeaderChangeHistory leaders;
  private final MemberContext context;
  private final Cluster cluster;
  private final LeaderPromotion promotion;
  private final WarningRegistry registry;
  private final VipFlapDetector vipFlaps;
  private final ReplicatedLog raft;
  private final LocalFeedRegistry feeds;
  private final Leadership leadership;
  private final OperatorCommands commands;
  private final Health health;
  private final GracePeriod quorumGracePeriod;
  private final List<NodeChange.Listener> listeners;
  private final NodeConfig config;
  private final SessionTable table;
  private final Replication replication;
  private final List<StatusPart> parts;
  private final Instant startedAt;
  private volatile LastResult<List<LogMember>, Optional<Warning>> membershipMismatch;
  private volatile @Nullable Warning haltWarning;

  /** Guarded by this, like its encoded form. */
  private @Nullable MemberStatusMessage last;

  private byte[] published = new byte[0];
  private @Nullable NodeState reportedState;
  private boolean quorum;

  /** What the embedding program has registered. Both lists are thread-safe, and may grow later. */
  public record Extensions(List<NodeChange.Listener> listeners, List<StatusPart> statusParts) {}

  public Reporting(
      MemberContext context,
      WarningRegistry registry,
      Cluster cluster,
      Replication replication,
      Health health,
      OperatorCommands commands,
      Leadership leadership,
      Extensions extensions) {
    feeds = replication.feeds();
    parts = extensions.statusParts();
    this.context = context;
    config = context.config();
    this.cluster = cluster;
    this.replication = replication;
    promotion = replication.promotion();
    this.health = health;
    this.commands = commands;
    this.leadership = leadership;
    raft = context.raft();
    membershipMismatch = MembershipMismatchCheck.against(config.log());
    this.registry = registry;
    vipFlaps = new VipFlapDetector(config.promotion().following().holdDown());
    leaders = new LeaderChangeHistory(context.runtime(), context.tuning().memberStatusMaxAge());
    listeners = extensions.listeners();
    long minOutageMs = PolicySettings.of(context.config(), context.tuning()).minOutage();
    quorumGracePeriod = new GracePeriod(Duration.ofMillis(minOutageMs));
    table = context.table();
    startedAt = context.runtime().now();
    registry.add(Section.CLUSTER, () -> membershipMismatchWarning().orElse(null));
    registry.add(Section.CLUSTER, vipFlaps::warning);
    registry.add(Section.DAEMON, () -> haltWarning);
    // Scripts stop a farm's replication just before they shut it down, so one poll proves nothing.
    registry.addPolled(Section.DAEMON, this::findForgottenStops, this::warningIfStillStopped);
    registry.addAll(
        Section.DAEMON, () -> parts.stream().flatMap(part -> part.warnings().stream()).toList());
  }

  /** Returns the newest change first. Thread-safe. */
  public List<LeaderChange> leaderChanges() {
    return leaders.newestFirst();
  }

  /** Starts to sample the warnings. Call once, on any thread. */
  public void start() {
    NodeLoop sampler = context.threads().faults();
    Duration interval = context.tuning().memberStatusInterval();
    registry.startSampling(
        sampler, interval, this::ownWarnings, () -> context.loop().execute(this::publish));
  }

  /** Thread-safe. */
  public void reconfigure(NodeConfig next) {
    membershipMismatch = MembershipMismatchCheck.against(next.log());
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
        !config.promotion().following().leadership()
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
    registry.logReadinessChanges(cluster.members().readinessByMember(health.reportedReadiness()));
  }

  /** Logs membership problems once per change. The status output shows them continuously. */
  public void logMembershipChanges() {
    StringJoiner now = new StringJoiner("; ");
    Optional.ofNullable(raft.outside()).ifPresent(now::add);
    membershipMismatchWarning().map(Warning::text).ifPresent(now::add);
    registry.logChange(
        ClusterWarning.MEMBERS_DIFFER,
        now.toString(),
        "This member belongs to the cluster, and "
            + config.log().audience().choose("ssyncd.conf", "members(...)")
            + " lists the same members.");
  }

  private Optional<Warning> membershipMismatchWarning() {
    return membershipMismatch.of(List.copyOf(raft.members()));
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
            startedAt.toEpochMilli(),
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
            registry.faultReport(),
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
            startedAt.toEpochMilli(),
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
            registry.faultReport(),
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
    Set<Feed> stopped = table.stoppedFeeds();
    if (stopped.isEmpty() || config.log().pairing().isPresent()) {
      return List.copyOf(stopped);
    }
    Set<Feed> inUse = new HashSet<>(feeds.configuredFeeds());
    table.counts().keySet().forEach(scope -> inUse.add(Feed.of(scope)));
    return stopped.stream().filter(inUse::contains).toList();
  }

  /**
   * Finds the feeds that an operator has stopped while this host's proxy or rules still take new
   * clients. They do not affect readiness, because no other member would be a better leader.
   */
  private List<Feed> findForgottenStops() {
    return config.witness() || !cluster.mayHoldVip()
        ? List.of()
        : stoppedFeedsInUse().stream().filter(feeds::takesNewClients).toList();
  }

  private @Nullable Warning warningIfStillStopped(Feed feed) {
    String subject = WarningSubjectNames.subjectForFeed(feed);
    return table.stoppedFeeds().contains(feed)
        ? RecordWarning.STOPPED_BUT_SERVING.createWarning(
            "Replication of %s is stopped, but %s still accepts its clients. A failover would lose their sessions."
                .formatted(subject, context.name()),
            WarningField.SUBJECT.withValue(subject))
        : null;
  }

  /** Thread-safe; never blocks. */
  public NodeStatus currentStatus() {
    LogStatus now = raft.status();
    LeaderPromotion.Snapshot view = promotion.snapshot();
    List<NodeStatus.MemberStatus> all =
        cluster.members().buildMemberStatuses(now, view.state(), health.reportedReadiness());
    DigestReport compared = cluster.digests().latestReport();
    List<Warning> warnings = new ArrayList<>(warnings(now, view, all, compared));
    warnings.addAll(FaultReport.warningsFor(cluster.members().faultReportsOfPeers(), warnings));
    return new NodeStatus(
        config.name(),
        ownRoleName(now),
        view.state(),
        view.since(),
        now.leader(),
        now.term(),
        table.epoch(),
        now.quorum(),
        now.quorum() && ClusterMemberView.areAllInSync(all) && !compared.differs(),
        now.commitIndex(),
        now.appliedIndex(),
        table.digest(),
        compared,
        all,
        vipStatus(),
        table.counts(),
        buildFeedStatuses(),
        buildQueueStatuses(),
        List.copyOf(warnings),
        cluster.gate().membersBlockingUpgrade(view.leads(), context.runtime().nanoTime()),
        health.probeStatuses());
  }

  /** Returns the warnings of {@link #currentStatus} without the faults that others reported. */
  private List<Warning> ownWarnings() {
    LogStatus now = raft.status();
    LeaderPromotion.Snapshot view = promotion.snapshot();
    return warnings(
        now,
        view,
        cluster.members().buildMemberStatuses(now, view.state(), health.reportedReadiness()),
        cluster.digests().latestReport());
  }

  private NodeStatus.AddressStatus vipStatus() {
    Decision decision = leadership.lastDecision();
    boolean tracked = config.promotion().trackFile().isPresent();
    String caveat = decision.track() == TrackFile.READY ? describeWhyLeaderMayLackSessions() : null;
    return new NodeStatus.AddressStatus(
        tracked ? decision.track() : null,
        tracked ? decision.trackWhy() + (caveat == null ? "" : ", but " + caveat) : null,
        cluster.vipMonitor().vipWatch().vipLocationName(),
        cluster.vipMonitor().vrrpInstanceStates(),
        vipFlaps.moveCount(),
        cluster.vipMonitor().parsedNotificationCount(),
        cluster.vipMonitor().malformedNotificationCount(),
        decision.rule().word(),
        decision.why());
  }

  private @Nullable String describeWhyLeaderMayLackSessions() {
    String left = health.describeUnrestorableRecords();
    if (left != null) {
      return "this member does not restore " + left;
    }
    return cluster.vipMonitor().vipWatch().isVipLocationKnown()
            || leadership.localFacts().hasRecords()
        ? null
        : "the replicated state is empty, and this member cannot tell which member serves clients"
            + " because promotion.vip is not set";
  }

  private String ownRoleName(LogStatus now) {
    return ClusterMemberView.roleName(now.role(), config.witness());
  }

  /**
   * Returns the status of the active farms and record kinds, and of configured ones that an
   * operator has stopped.
   */
  private List<NodeStatus.FeedStatus> buildFeedStatuses() {
    List<NodeStatus.FeedStatus> all = new ArrayList<>();
    SortedSet<Feed> stopped = new TreeSet<>(feeds.configuredFeeds());
    for (LocalFeed local : feeds.allFeeds()) {
      all.add(local.status());
      stopped.remove(local.feed());
    }
    stopped.retainAll(table.stoppedFeeds());
    for (Feed feed : stopped) {
      all.add(
          NodeStatus.FeedStatus.ofStoppedReplication(
              feed,
              new NodeStatus.SinkStatus(
                  SinkState.IDLE.name(), startedAt, null, List.of(), null, 0, 0)));
    }
    return all;
  }

  private List<NodeStatus.QueueStatus> buildQueueStatuses() {
    List<NodeStatus.QueueStatus> all = new ArrayList<>();
    for (LocalFeed local : feeds.allFeeds()) {
      IngestQueueCounters counters = local.counters();
      all.add(
          new NodeStatus.QueueStatus(
              "intake " + local.feed(),
              counters.queueDepth(),
              FeedIntake.MAX_KEYS,
              counters.queueOverflowCount()));
      all.addAll(local.queryEndpoint(Endpoint::queues, List.of()));
    }
    for (Kind kind : recordKindsToListInStatus()) {
      all.add(replication.limits().countLimit(kind).toQueueStatus("table " + kind.word()));
    }
    all.add(replication.limits().sizeLimit().toQueueStatus("record bytes"));
    all.add(
        new NodeStatus.QueueStatus(
            "purge times",
            table.clearOrPurgeTimeCount(),
            SessionTable.MAX_CLEAR_OR_PURGE_TIMES,
            table.clearOrPurgeTimeOverflows()));
    all.addAll(replication.forwardingQueues());
    parts.forEach(part -> all.addAll(part.queues()));
    return all;
  }

  /**
   * Returns the record kinds to list in the status. Pound sessions and xt_recent entries are always
   * listed. Other kinds are listed if they are enabled on this host or have records.
   */
  private List<Kind> recordKindsToListInStatus() {
    List<Kind> live = Lists.map(feeds.allFeeds(), local -> local.feed().kind());
    return Lists.filter(
        List.of(Kind.values()),
        kind -> kind.isReadByAll() || live.contains(kind) || table.count(kind) > 0);
  }

  /** Derives the first warnings from the values that the status shows, so that both agree. */
  private List<Warning> warnings(
      LogStatus now,
      LeaderPromotion.Snapshot promotionSnapshot,
      List<NodeStatus.MemberStatus> memberStatuses,
      DigestReport digestComparison) {
    List<Warning> warnings = new ArrayList<>(config.warnings());
    addWarningIfOnlyTwoVoters(warnings);
    String outside = raft.outside();
    if (outside != null) {
      // A daemon that is not a member gets this warning instead of no-quorum, because restoring a
      // quorum would not help it.
      warnings.add(ClusterWarning.NOT_A_MEMBER.createWarning(outside));
    } else if (!now.quorum() && now.role() != Role.INACTIVE) {
      warnings.add(
          ClusterWarning.NO_QUORUM.createWarning(
              describeMissingQuorum(now, memberStatuses),
              WarningField.LAST_KNOWN.withValue(
                  // An active-active member restores its local replica automatically.
                  !feeds.isActiveActive()
                      && (now.commitIndex() > 0 || (now.term() > 0 && !config.witness())))));
    }
    raft.warnings().forEach(each -> warnings.add(new Warning(each.code(), each.text())));
    addWarningIfPromotionDeadlinePassed(promotionSnapshot, warnings);
    warnings.addAll(cluster.members().warnings(memberStatuses));
    Warning differ = cluster.digests().warningIfReplicasDiffer(digestComparison);
    if (differ != null) {
      warnings.add(differ);
    }
    for (Kind kind : recordKindsToListInStatus()) {
      CapacityLimit count = replication.limits().countLimit(kind);
      if (count.isFull()) {
        warnings.add(
            RecordWarning.TABLE_FULL.createWarning(
                "The limit of "
                    + count.max()
                    + " "
                    + kind.word()
                    + " records was reached. Records beyond the limit are not replicated."));
      }
    }
    CapacityLimit size = replication.limits().sizeLimit();
    if (size.isFull()) {
      warnings.add(
          RecordWarning.STATE_TOO_LARGE.createWarning(
              "The replicated records reached their limit of "
                  + (size.max() >> 20)
                  + " MiB. Records beyond the limit are not replicated."));
    }
    return registry.collect(warnings);
  }

  /**
   * Returns the text of the no-quorum warning, which depends on whether this member has ever
   * reached a leader and on which members are reachable.
   */
  private String describeMissingQuorum(LogStatus now, List<NodeStatus.MemberStatus> all) {
    String waiting = describeVotersThatHaveNotJoined(all, cluster.members().faultReportsOfPeers());
    if (waiting != null) {
      return waiting;
    }
    ReplicaState replica = raft.replicaState();
    if (replica == ReplicaState.RECOVERED || replica == ReplicaState.INCOMPLETE) {
      return "This member has not reached a leader since it started. A majority of the members must"
          + " be running and able to connect to each other.";
    }
    String blocked = ClusterWarning.INBOUND_BLOCKED.code();
    if (ClusterMemberView.isMajorityReachable(all)
        && (now.leader() == null
            || raft.warnings().stream().anyMatch(warning -> warning.code().equals(blocked)))) {
      return "A majority of the members is reachable, but this member has no contact with a leader"
          + " and cannot commit changes. If this persists, check that every member can"
          + " connect to "
          + config.log().self().text()
          + ".";
    }
    return ClusterMemberView.isMajorityReachable(all)
        ? "A majority of the members is reachable, but no changes are being committed. Check"
            + " for slow hosts or disks."
        : "A majority of the members is unreachable, so no changes can be committed.";
  }

  /**
   * Explains a missing quorum if the reachable majority includes a member that cannot vote, such as
   * a wiped member that waits for all others. Returns null otherwise.
   */
  private static @Nullable String describeVotersThatHaveNotJoined(
      List<NodeStatus.MemberStatus> all, Map<String, FaultReport> reports) {
    List<String> outside = new ArrayList<>();
    List<String> unreachable = new ArrayList<>();
    int voting = 0;
    for (NodeStatus.MemberStatus member : all) {
      if (!member.voter()) {
        continue;
      }
      if (!member.reachable()) {
        unreachable.add(member.name());
      } else if (reports.getOrDefault(member.name(), FaultReport.NONE).listed().stream()
          .anyMatch(fault -> fault.code().equals(ClusterWarning.NOT_A_MEMBER.code()))) {
        outside.add(member.name());
      } else {
        voting++;
      }
    }
    if (outside.isEmpty() || voting > outside.size() + unreachable.size()) {
      return null;
    }
    return "No changes can be committed, because "
        + String.join(" and ", outside)
        + " cannot vote yet. A member whose data directory was lost or rolled back"
        + " waits for the other members. "
        + (unreachable.isEmpty()
            ? "Run ssyncdctl status on " + outside.get(0) + "."
            : "Start " + String.join(" and ", unreachable) + ".");
  }

  private void addWarningIfOnlyTwoVoters(List<Warning> warnings) {
    String code = ClusterWarning.TWO_NODES.code();
    if (Lists.filter(raft.members(), LogMember::voter).size() == 2
        && warnings.stream().noneMatch(warning -> warning.code().equals(code))) {
      warnings.add(
          ClusterWarning.TWO_NODES.createWarning(
              "The cluster has only two voters, so it loses its quorum if either fails. "
                  + config
                      .log()
                      .audience()
                      .choose(
                          "Add a witness on a third host.",
                          "Add a third member with node().addMember(...).")));
    }
  }

  private void addWarningIfPromotionDeadlinePassed(
      LeaderPromotion.Snapshot promotionSnapshot, List<Warning> warnings) {
    boolean promoting =
        promotionSnapshot.leads() && !promotionSnapshot.allRecordsRestored() && !config.witness();
    long age = context.runtime().nanoTime() - promotionSnapshot.electedNanos();
    if (promoting && age >= config.promotion().deadline().toNanos()) {
      String missing = feeds.describeUnfinishedWrites();
      warnings.add(
          RecordWarning.PROMOTION_LATE.createWarning(
              "This member became leader "
                  + age / 1_000_000_000
                  + " s ago and is still restoring records"
                  + (missing == null ? "" : " (" + missing + ")")
                  + config
                      .log()
                      .audience()
                      .choose(". Farms that are already restored are being served.", ".")));
    }
  }
}
