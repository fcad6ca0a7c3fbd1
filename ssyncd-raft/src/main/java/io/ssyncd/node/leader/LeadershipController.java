package io.ssyncd.node.leader;

import io.ssyncd.log.LogMember;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.members.FarmHealth;
import io.ssyncd.node.policy.Decision;
import io.ssyncd.node.policy.Facts;
import io.ssyncd.node.policy.LeadershipPolicy;
import io.ssyncd.node.policy.LeadershipPolicy.Rule;
import io.ssyncd.node.policy.PolicySettings;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.service.ClusterServiceRegistry;
import io.ssyncd.node.vip.TrackFileUpdater;
import io.ssyncd.node.warning.ClusterWarning;
import io.ssyncd.node.warning.PoundWarning;
import io.ssyncd.node.warning.VipWarning;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Runs the {@link LeadershipPolicy} and carries out its decisions: starts the transfers, updates
 * the track file, and raises the warnings. It decides nothing itself. {@link #tick} runs on the
 * node thread; the other methods are thread-safe.
 */
public final class LeadershipController {
  /** An automatic handover may end an outage, so it waits only briefly for its preparation. */
  private static final Duration MAX_PREPARATION_TIME = Duration.ofMillis(500);

  private static final Logger log = LoggerFactory.getLogger(LeadershipController.class);

  private final MemberRuntime runtime;
  private final PolicySettings settings;
  private final LeadershipPolicy policy;
  private final FactCollector collector;
  private final ReplicatedLog raft;
  private final ClusterServiceRegistry services;
  private final HandoverPreparation preparation;
  private final TrackFileUpdater trackFile;
  private final AtomicInteger failedTransfers = new AtomicInteger();
  private CompletableFuture<Void> lastTransfer = CompletableFuture.completedFuture(null);
  private volatile boolean stopping;
  private volatile Decision last = Decision.STARTING;
  private volatile List<Warning> warnings = List.of();
  private @Nullable Warning servedAloneWarning;

  public LeadershipController(
      MemberContext context,
      Cluster cluster,
      PolicySettings settings,
      FactCollector collector,
      HandoverPreparation preparation,
      TrackFileUpdater trackFile) {
    this.runtime = context.runtime();
    this.settings = settings;
    this.policy = new LeadershipPolicy(settings);
    this.collector = collector;
    this.raft = context.raft();
    this.services = cluster.services;
    this.preparation = preparation;
    this.trackFile = trackFile;
    context
        .raft()
        .preferHeirs(
            Comparator.comparing(
                (LogMember member) -> collector.describe(member), policy.successorOrder()));
  }

  /**
   * Decides and acts. Call at startup, several times a second, and after each change of the role,
   * the promotion state or the VIP's location.
   */
  public void tick() {
    collector.refreshLocalFacts(stopping);
    Facts facts = decideAndAct(false);
    updateWarnings(facts, last);
  }

  /** Decides and acts on behalf of the node thread, which is stalled. */
  public void tickWhileStalled() {
    Facts unused = decideAndAct(true);
  }

  private Facts decideAndAct(boolean stalled) {
    Facts facts;
    Decision decision;
    CompletableFuture<Void> transfer = new CompletableFuture<>();
    // The lock covers no call that can block, so a stalled node thread never holds it.
    synchronized (this) {
      facts = collector.collect(progressOf(lastTransfer), stalled);
      decision = policy.decide(facts, last.state(), collector.now());
      last = decision;
      trackFile.set(decision.track(), facts.vip().here());
      if (decision.transferTo() != null) {
        lastTransfer = transfer;
      }
    }
    trackFile.logChange(decision.track(), decision.trackWhy());
    if (decision.transferTo() != null) {
      startTransfer(decision.transferTo(), decision, transfer);
    }
    return facts;
  }

  private static Facts.Transfer progressOf(CompletableFuture<Void> transfer) {
    if (!transfer.isDone()) {
      return Facts.Transfer.RUNNING;
    }
    return transfer.isCompletedExceptionally() ? Facts.Transfer.FAILED : Facts.Transfer.SUCCEEDED;
  }

  private void startTransfer(String target, Decision decision, CompletableFuture<Void> result) {
    Rule rule = decision.rule();
    log.atLevel(rule == Rule.UNREADY_LEADER ? Level.WARN : Level.INFO)
        .log(
            "{} because {} (rule {}).",
            target.equals(settings.self())
                ? "Requesting leadership"
                : "Handing leadership over to " + target,
            decision.why(),
            rule.word());
    var unused =
        CompletableFuture.completedFuture(target)
            .thenCompose(successor -> transferBy(rule, successor))
            .whenComplete(
                (done, error) -> {
                  if (error == null) {
                    result.complete(null);
                  } else {
                    failedTransfers.incrementAndGet();
                    log.warn(
                        "The leadership transfer to {} failed, and is retried if its rule still"
                            + " applies: {}",
                        target,
                        FailureCause.messageOf(FailureCause.unwrap(error)));
                    result.completeExceptionally(error);
                  }
                });
  }

  private CompletableFuture<Void> transferBy(Rule rule, String target) {
    return switch (rule) {
      // A stalled leader cannot prepare, and a stopping one already has.
      case STALLED, STOPPING -> raft.transfer(target);
      // This leader has ingested nothing yet, but it may have made a dataset writable.
      case RETURN_TO_HOLDER -> services.transferLeadershipAndNotifyServices(raft, target);
      default ->
          runtime
              .completeOnTimeout(preparation.prepareThisMember(), null, MAX_PREPARATION_TIME)
              .thenCompose(prepared -> raft.transfer(target));
    };
  }

  private void updateWarnings(Facts facts, Decision decision) {
    List<Warning> found = new ArrayList<>();
    updateServedAloneWarning(facts, decision);
    if (servedAloneWarning != null) {
      found.add(servedAloneWarning);
    }
    if (!facts.raft().leads()) {
      warnings = found;
      return;
    }
    if (settings.witness() || facts.local().maintenance()) {
      if (policy.bestSuccessor(facts) == null) {
        found.add(
            settings.witness()
                ? ClusterWarning.WITNESS_LEADS.createWarning(
                    "This witness is the leader, and no balancer is reachable to take over. No"
                        + " sessions are replicated.")
                : ClusterWarning.OUT_OF_SERVICE.createWarning(
                    "This member is in maintenance mode, but remains leader because no other member"
                        + " can take over. No member serves clients."));
      }
    } else {
      addWarningIfVipIsElsewhere(facts, decision, found);
      addWarningIfProxySendsNoEvents(facts, decision, found);
    }
    warnings = found;
  }

  private void updateServedAloneWarning(Facts facts, Decision decision) {
    if (!decision.state().hasUnreplicatedSessions()) {
      if (servedAloneWarning != null) {
        if (facts.local().changesCommitted()) {
          log.info("The sessions that this member created without a quorum are now replicated.");
        } else {
          log.warn(
              "This member no longer waits to replicate the sessions that it created without a"
                  + " quorum, because {}.",
              facts.vip().absent() ? "the VIP has left" : "its promotion has missed the deadline");
        }
      }
      servedAloneWarning = null;
    } else if (facts.raft().leads() && facts.raft().quorum() && servedAloneWarning != null) {
      servedAloneWarning =
          ClusterWarning.SERVED_ALONE.createWarning(
              "This member served clients without a quorum. It is now replicating the sessions from"
                  + " that time.");
    } else if (decision.rule() == Rule.SERVED_ALONE && decision.transferTo() != null) {
      servedAloneWarning =
          ClusterWarning.SERVED_ALONE.createWarning(
              "This member served clients without a quorum. It is requesting leadership to"
                  + " replicate the sessions from that time.");
    } else if (!facts.raft().quorum() && decision.state().hasServedWithoutQuorum()) {
      if (servedAloneWarning == null) {
        log.warn(
            "This member is serving clients without a quorum. New sessions are not replicated until"
                + " the quorum returns.");
      }
      servedAloneWarning =
          ClusterWarning.SERVED_ALONE.createWarning(
              "This member is serving clients without a quorum. New sessions will be replicated"
                  + " when the quorum returns, if this member still receives the traffic.");
    }
  }

  private void addWarningIfVipIsElsewhere(Facts facts, Decision decision, List<Warning> found) {
    Long start = facts.local().promotionStart();
    boolean late = start != null && collector.now() - start >= settings.deadline();
    if (facts.vip().absent() && (facts.local().promoted() || late)) {
      String holder = decision.state().eligibleVipHolder();
      String effect =
          ", so it replicates only the sessions that the holder forwards. "
              + (holder == null ? "No other eligible member" : holder)
              + " holds the VIP.";
      if (holder == null && decision.trackRule() == Rule.HOLDER_WITHOUT_DAEMON) {
        effect =
            ". A balancer without a working daemon probably serves the clients. Its new sessions"
                + " are lost if the VIP moves before that daemon is back.";
      }
      found.add(
          VipWarning.VIP_ELSEWHERE.createWarning(
              "This member is the leader but does not hold the VIP" + effect));
    }
  }

  private void addWarningIfProxySendsNoEvents(Facts facts, Decision decision, List<Warning> found) {
    List<String> farms =
        FarmHealth.of(facts.local().readiness()).farmsWithProblem(FarmHealth.FarmProblemType.DEAF);
    if (farms.isEmpty()) {
      return;
    }
    Warning warning =
        PoundWarning.DEAF_LEADS.createWarning(
            "This member is the leader, but the Pound of "
                + String.join(", ", farms)
                + " sends no session events, so its sessions are not replicated. "
                + (decision.betterLeader() == null
                    ? "No other member is better prepared to lead."
                    : decision.betterLeader() + " will take over."));
    if (!warnings.contains(warning)) {
      log.warn("{}", warning.text());
    }
    found.add(warning);
  }

  public List<Warning> warnings() {
    return warnings;
  }

  public Decision lastDecision() {
    return last;
  }

  public Facts.Local localFacts() {
    return collector.localFacts();
  }

  /** Returns the best other member that can lead now, or null. */
  public Facts.@Nullable Peer bestSuccessor() {
    return policy.bestSuccessor(collector.collectForPlannedHandover());
  }

  public void onShutdown() {
    stopping = true;
  }

  /** Returns how many of the policy's transfers have failed since the start. */
  public int failedTransferCount() {
    return failedTransfers.get();
  }
}
