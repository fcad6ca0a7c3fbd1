package io.ssyncd.node.leader;

import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.leader.HandoverTrials.Observation;
import io.ssyncd.node.leader.HandoverTrials.Step;
import io.ssyncd.node.policy.Facts;
import io.ssyncd.node.runtime.MemberRuntime;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The verifying member's view of the cluster during one {@link HandoverRun}. Only that run's thread
 * may use it, apart from {@link #now}. Times are in milliseconds.
 */
final class HandoverObserver {
  private static final long POLL = 25;
  private static final long REQUEST_TIMEOUT = 3_000;
  private static final Logger log = LoggerFactory.getLogger(HandoverObserver.class);

  private final MemberRuntime runtime;
  private final PlannedHandovers handovers;
  private final HandoverTrials trials;

  /** The origin and the current standby. */
  private final Map<String, Observed> observed = new TreeMap<>();

  HandoverObserver(MemberRuntime runtime, PlannedHandovers handovers, HandoverTrials trials) {
    this.runtime = runtime;
    this.handovers = handovers;
    this.trials = trials;
  }

  /** Sends the member a first step, and then observes it at each {@link #pause}. */
  Observation watch(String member, Step first) throws InterruptedException, StepFailedException {
    Observation its = await(trials.send(member, first, ""), REQUEST_TIMEOUT);
    observed.put(member, new Observed(member, its));
    return its;
  }

  void unwatchAll() {
    observed.clear();
  }

  /** A member's latest observation. The requests for it also renew the member's trial. */
  private final class Observed {
    private final String member;
    private CompletableFuture<Observation> request;
    private Observation latest;

    Observed(String member, Observation first) {
      this.member = member;
      this.latest = first;
      this.request = CompletableFuture.completedFuture(first);
    }

    void refresh() {
      if (request.isDone()) {
        latest = request.isCompletedExceptionally() ? latest : request.join();
        request = trials.send(member, Step.OBSERVE, "");
      }
    }
  }

  Observation observationOf(String member) {
    return Objects.requireNonNull(observed.get(member)).latest;
  }

  /** An unreachable member does not count, because its last report may be outdated. */
  Set<String> holders() {
    Set<String> holders = new HashSet<>();
    for (var known : trials.members().listMembers()) {
      String name = known.name();
      boolean holds =
          observed.containsKey(name)
              ? observationOf(name).holdsVip()
              : known.holdsVip()
                  && !known.readiness().readinessFor(MemberReadiness.VIP).isProblem();
      if (holds && known.member().reachable()) {
        holders.add(name);
      }
    }
    // An older leader that does not watch the VIP never reports that it holds it. One that does
    // watch it ingests only while it holds it.
    String leader = leader();
    if (holders.isEmpty()
        && leader != null
        && !trials.isSupportedBy(leader)
        && trials
            .members()
            .find(leader)
            .filter(known -> known.member().reachable())
            .map(known -> known.statusMessage())
            .filter(its -> its.state() == NodeState.INGESTING)
            .isPresent()) {
      holders.add(leader);
    }
    return holders;
  }

  void pause() throws InterruptedException {
    runtime.sleep(Duration.ofMillis(POLL));
    observed.values().forEach(Observed::refresh);
  }

  <T> T await(CompletableFuture<T> future, long timeout)
      throws InterruptedException, StepFailedException {
    for (long start = now(); !future.isDone() && now() - start < timeout; ) {
      pause();
    }
    try {
      return runtime.await(future, Duration.ZERO);
    } catch (ExecutionException e) {
      throw new StepFailedException(FailureCause.messageOf(FailureCause.unwrap(e)));
    } catch (TimeoutException e) {
      throw new StepFailedException("no response within " + timeout / 1_000 + " s");
    }
  }

  /** Returns whether the member confirmed the step. */
  boolean tell(String member, Step what, String cause) throws InterruptedException {
    try {
      await(trials.send(member, what, cause), REQUEST_TIMEOUT);
      return true;
    } catch (StepFailedException e) {
      log.warn("{} did not confirm step {} of the handover: {}.", member, what, e.getMessage());
      return false;
    }
  }

  boolean canLead(String member) {
    Facts.Peer peer = facts().peer(member);
    return peer != null
        ? peer.canLead()
        : member.equals(self())
            && !handovers.settings().witness()
            && !facts().local().maintenance();
  }

  boolean isMarked(String member) {
    return readinessOf(member).readinessFor(MemberReadiness.HANDOVER).isProblem();
  }

  MemberReadiness readinessOf(String member) {
    Facts facts = facts();
    Facts.Peer peer = facts.peer(member);
    return peer == null ? facts.local().readiness() : peer.readiness();
  }

  private Facts facts() {
    return handovers.collector().collectForPlannedHandover();
  }

  @Nullable String leader() {
    return handovers.raft().status().leader();
  }

  String self() {
    return handovers.settings().self();
  }

  long now() {
    return handovers.collector().now();
  }

  /** A request to a member or a leadership transfer failed. The message is for operators. */
  static final class StepFailedException extends Exception {
    private static final long serialVersionUID = 1L;

    StepFailedException(String message) {
      super(message);
    }
  }
}
