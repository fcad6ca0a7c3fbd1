package io.ssyncd.node.status;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.ReplicaState;
import io.ssyncd.log.Role;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.node.DigestReport;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.feed.LocalFeed;
import io.ssyncd.node.feed.SinkState;
import io.ssyncd.node.health.Health;
import io.ssyncd.node.ingest.CapacityLimit;
import io.ssyncd.node.ingest.FeedIntake;
import io.ssyncd.node.ingest.IngestQueueCounters;
import io.ssyncd.node.internal.StatusPart;
import io.ssyncd.node.leader.Leadership;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.FaultReport;
import io.ssyncd.node.members.WarningRegistry;
import io.ssyncd.node.policy.Decision;
import io.ssyncd.node.replication.LeaderPromotion;
import io.ssyncd.node.replication.Replication;
import io.ssyncd.node.vip.TrackFile;
import io.ssyncd.node.vip.VipFlapDetector;
import io.ssyncd.node.warning.ClusterWarning;
import io.ssyncd.node.warning.HostWarning;
import io.ssyncd.node.warning.RecordWarning;
import io.ssyncd.node.warning.WarningField;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.table.state.SessionTable;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Assembles a {@link NodeStatus} from the member's parts. Thread-safe; never blocks. */
record NodeStatusAssembler(
    MemberContext context,
    WarningRegistry registry,
    Cluster cluster,
    Replication replication,
    Health health,
    Leadership leadership,
    VipFlapDetector vipFlaps,
    List<StatusPart> parts,
    Instant startedAt) {

  NodeStatus currentStatus() {
    LogStatus now = context.raft().status();
    LeaderPromotion.Snapshot view = replication.promotion();
    List<NodeStatus.MemberStatus> all = memberStatuses(now, view);
    DigestReport compared = cluster.digests().latestReport();
    List<Warning> warnings = new ArrayList<>(warnings(now, view, all, compared));
    warnings.addAll(FaultReport.warningsFor(cluster.members().faultReportsOfPeers(), warnings));
    return new NodeStatus(
        context.name(),
        ClusterMemberView.roleName(now.role(), context.config().witness()),
        view.state(),
        view.since(),
        now.leader(),
        now.term(),
        context.table().epoch(),
        now.quorum(),
        now.quorum() && ClusterMemberView.areAllInSync(all) && !compared.differs(),
        now.commitIndex(),
        now.appliedIndex(),
        context.table().digest(),
        compared,
        all,
        vipStatus(),
        context.table().counts(),
        buildFeedStatuses(),
        buildQueueStatuses(),
        List.copyOf(warnings),
        cluster.gate().membersBlockingUpgrade(),
        health.probeStatuses(),
        cluster.gate().clusterLevel());
  }

  /** Returns the warnings of {@link #currentStatus} without the faults that others reported. */
  List<Warning> ownWarnings() {
    LogStatus now = context.raft().status();
    LeaderPromotion.Snapshot view = replication.promotion();
    return warnings(now, view, memberStatuses(now, view), cluster.digests().latestReport());
  }

  private List<NodeStatus.MemberStatus> memberStatuses(
      LogStatus now, LeaderPromotion.Snapshot view) {
    return cluster
        .members()
        .buildMemberStatuses(
            now,
            view.state(),
            health.reportedReadiness(),
            health.findReasonToWithdraw().orElse(null));
  }

  private NodeStatus.AddressStatus vipStatus() {
    Decision decision = leadership.lastDecision();
    boolean tracked = context.config().promotion().trackFile().isPresent();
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

  /**
   * Returns the status of the active farms and record kinds, and of configured ones that an
   * operator has stopped.
   */
  private List<NodeStatus.FeedStatus> buildFeedStatuses() {
    List<NodeStatus.FeedStatus> all = new ArrayList<>();
    SortedSet<Feed> stopped = new TreeSet<>(replication.feeds().configuredFeeds());
    for (LocalFeed local : replication.feeds().feedsInUse()) {
      all.add(local.status());
      stopped.remove(local.feed());
    }
    stopped.retainAll(context.table().stoppedFeeds());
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
    for (LocalFeed local : replication.feeds().feedsInUse()) {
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
            context.table().clearOrPurgeTimeCount(),
            SessionTable.MAX_CLEAR_OR_PURGE_TIMES,
            context.table().clearOrPurgeTimeOverflows()));
    all.add(
        new NodeStatus.QueueStatus(
            "unconfirmed purges",
            context.table().tombstoneCount(),
            SessionTable.MAX_TOMBSTONES,
            0));
    all.addAll(replication.forwardingQueues());
    parts.forEach(part -> all.addAll(part.queues()));
    return all;
  }

  /**
   * Returns the record kinds to list in the status. Pound sessions and xt_recent entries are always
   * listed. Other kinds are listed if they are enabled on this host or have records.
   */
  private List<Kind> recordKindsToListInStatus() {
    List<Kind> live = Lists.map(replication.feeds().feedsInUse(), local -> local.feed().kind());
    return Lists.filter(
        List.of(Kind.values()),
        kind -> kind.hasOwnEncoding() || live.contains(kind) || context.table().count(kind) > 0);
  }

  /** Derives the first warnings from the values that the status shows, so that both agree. */
  private List<Warning> warnings(
      LogStatus now,
      LeaderPromotion.Snapshot promotionSnapshot,
      List<NodeStatus.MemberStatus> memberStatuses,
      DigestReport digestComparison) {
    List<Warning> warnings = new ArrayList<>(context.config().warnings());
    addWarningIfOnlyTwoVoters(warnings);
    String outside = context.raft().outside();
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
                  !replication.feeds().isActiveActive()
                      && (now.commitIndex() > 0
                          || (now.term() > 0 && !context.config().witness())))));
    }
    context.raft().warnings().forEach(each -> warnings.add(new Warning(each.code(), each.text())));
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
    if (context.raft().isPaused()) {
      return "This member takes no part in the quorum, because its disk is full.";
    }
    Map<String, FaultReport> reports = cluster.members().faultReportsOfPeers();
    List<String> full =
        all.stream()
            .filter(member -> member.voter() && member.reachable())
            .map(NodeStatus.MemberStatus::name)
            .filter(name -> reportsFault(reports, name, HostWarning.DISK_FULL.code()))
            .toList();
    if (!full.isEmpty()) {
      return "No changes can be committed. The disk is full on "
          + String.join(" and ", full)
          + ", and such a member does not vote.";
    }
    String waiting = describeVotersThatHaveNotJoined(all, reports);
    if (waiting != null) {
      return waiting;
    }
    ReplicaState replica = context.raft().replicaState();
    if (replica == ReplicaState.RECOVERED || replica == ReplicaState.INCOMPLETE) {
      return "This member has not reached a leader since it started. A majority of the members must"
          + " be running and able to connect to each other.";
    }
    String blocked = ClusterWarning.INBOUND_BLOCKED.code();
    if (ClusterMemberView.isMajorityReachable(all)
        && (now.leader() == null
            || context.raft().warnings().stream()
                .anyMatch(warning -> warning.code().equals(blocked)))) {
      return "A majority of the members is reachable, but this member has no contact with a leader"
          + " and cannot commit changes. If this persists, check that every member can"
          + " connect to "
          + context.config().log().self().text()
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
      } else if (reportsFault(reports, member.name(), ClusterWarning.NOT_A_MEMBER.code())) {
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

  private static boolean reportsFault(
      Map<String, FaultReport> reports, String member, String code) {
    return reports.getOrDefault(member, FaultReport.NONE).listed().stream()
        .anyMatch(fault -> fault.code().equals(code));
  }

  private void addWarningIfOnlyTwoVoters(List<Warning> warnings) {
    String code = ClusterWarning.TWO_NODES.code();
    if (Lists.filter(context.raft().members(), LogMember::voter).size() == 2
        && warnings.stream().noneMatch(warning -> warning.code().equals(code))) {
      warnings.add(
          ClusterWarning.TWO_NODES.createWarning(
              "The cluster has only two voters, so it loses its quorum if either fails. "
                  + context
                      .config()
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
        promotionSnapshot.leads()
            && !promotionSnapshot.allRecordsRestored()
            && !context.config().witness();
    long age = context.runtime().nanoTime() - promotionSnapshot.electedNanos();
    if (promoting && age >= context.config().promotion().deadline().toNanos()) {
      String missing = replication.feeds().describeUnfinishedWrites();
      warnings.add(
          RecordWarning.PROMOTION_LATE.createWarning(
              "This member became leader "
                  + age / 1_000_000_000
                  + " s ago and is still restoring records"
                  + (missing == null ? "" : " (" + missing + ")")
                  + context
                      .config()
                      .log()
                      .audience()
                      .choose(". Farms that are already restored are being served.", ".")));
    }
  }
}
