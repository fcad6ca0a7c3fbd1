package io.ssyncd.node.leader;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.internal.LeadershipTransferDecision;
import io.ssyncd.node.policy.Facts;
import io.ssyncd.node.policy.PlannedHandoverCheck;
import io.ssyncd.node.policy.PolicySettings;
import io.ssyncd.node.readiness.MemberReadinessRanking;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.service.ClusterServiceRegistry;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out the leadership transfers that an operator requests (Ongaro's dissertation, section
 * 3.10). Thread-safe.
 */
record PlannedHandovers(
    MemberRuntime runtime,
    NodeConfig config,
    PolicySettings settings,
    NodeLoop loop,
    ReplicatedLog raft,
    ClusterServiceRegistry services,
    FactCollector collector,
    LeadershipPart leadership,
    HandoverPreparation preparation) {

  /**
   * The longest wait for a member to commit the sessions that it created without a quorum, which
   * takes about 3 s. It must stay below the 10 s timeout of {@code ssyncdctl switch}.
   */
  private static final Duration MAX_DELAY = Duration.ofSeconds(6);

  /** How long a rollback waits for datasets, while clients may be without service. */
  private static final Duration MAX_ROLLBACK_DELAY = Duration.ofSeconds(5);

  private static final Duration POLL = Duration.ofMillis(50);

  private static final Logger log = LoggerFactory.getLogger(PlannedHandovers.class);

  /**
   * @param member the successor, or null for the best one
   * @param hasClientTraffic whether clients have just used this member's proxy
   * @param retry whether to disregard the marks of failed handovers
   */
  public LeadershipTransferDecision check(
      @Nullable String member, boolean hasClientTraffic, boolean retry) {
    Facts.Peer best = member == null ? leadership.bestSuccessor() : null;
    return PlannedHandoverCheck.check(
        settings,
        collector.collectForPlannedHandover(),
        best == null ? member : best.name(),
        hasClientTraffic,
        retry);
  }

  /** Transfers leadership to the named member, or to the best successor if the name is null. */
  public CompletableFuture<Void> transferTo(@Nullable String member) {
    CompletableFuture<Void> wouldLast = new CompletableFuture<>();
    completeWhenTransferWouldLast(member, wouldLast);
    CompletableFuture<Void> delay =
        CompletableFuture.allOf(
            runtime.completeOnTimeout(wouldLast, null, MAX_DELAY), preparation.prepareLeader());
    return delay.isDone() ? transferNow(member) : delay.thenCompose(over -> transferNow(member));
  }

  /** Takes leadership away from a successor that does not serve. No service can refuse that. */
  CompletableFuture<Void> rollBackTo(String member) {
    return services.transferLeadershipWithin(MAX_ROLLBACK_DELAY, raft, member);
  }

  private void completeWhenTransferWouldLast(
      @Nullable String member, CompletableFuture<Void> done) {
    if (!done.isDone()
        && PlannedHandoverCheck.wouldBeUndone(
            settings,
            collector.collectForPlannedHandover(),
            leadership.lastDecision().unreplicated(),
            member)) {
      var unused = loop.schedule(POLL, () -> completeWhenTransferWouldLast(member, done));
    } else {
      done.complete(null);
    }
  }

  private CompletableFuture<Void> transferNow(@Nullable String member) {
    Facts facts = collector.collectForPlannedHandover();
    if (member == null) {
      Facts.Peer best = leadership.bestSuccessor();
      if (best == null) {
        return refuse("no other member that could become leader is reachable");
      }
      // Such a successor would hand leadership straight back. If the VIP does not follow the
      // leader, the successor's proxy may be configured to start only on promotion.
      if (settings.vipFollowsLeader()
          && facts.raft().leads()
          && MemberReadinessRanking.hasFewerOutages(facts.local().readiness(), best.readiness())) {
        return refuse(best.name() + " cannot serve clients (" + best.readiness().describe() + ")");
      }
      return start(best.name());
    }
    Optional<LogMember> successor =
        raft.members().stream().filter(one -> one.name().equals(member)).findFirst();
    if (successor.isEmpty() || successor.get().witness()) {
      return CompletableFuture.failedFuture(
          new IllegalArgumentException(
              successor.isEmpty()
                  ? "The cluster has no member named " + member + "."
                  : member + " is a witness and cannot take over as leader."));
    }
    Facts.Peer peer = facts.peer(member);
    if (peer == null ? facts.local().maintenance() : peer.readiness().isInMaintenance()) {
      return refuse(
          member
              + " is in maintenance mode. "
              + config
                  .log()
                  .audience()
                  .choose("Run ssyncdctl maintenance off", "Call node().takeOutOfService(false)")
              + " on that member first.");
    }
    return start(member);
  }

  private CompletableFuture<Void> start(String successor) {
    log.info("Transferring leadership to {} on request.", successor);
    return services.transferLeadershipAndNotifyServices(raft, successor);
  }

  private static CompletableFuture<Void> refuse(String why) {
    return CompletableFuture.failedFuture(new LogUnavailableException(why));
  }
}
