package io.ssyncd.node.leader;

import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.handover.HandoverReport;
import io.ssyncd.node.handover.HandoverReport.Outcome;
import io.ssyncd.node.handover.HandoverReport.Standby;
import io.ssyncd.node.internal.LeadershipTransferDecision;
import io.ssyncd.node.internal.LeadershipTransferDecision.Verdict;
import io.ssyncd.node.leader.HandoverTrials.Observation;
import io.ssyncd.node.leader.HandoverTrials.Step;
import io.ssyncd.node.policy.Facts;
import io.ssyncd.node.probe.ProbeRunner;
import io.ssyncd.node.runtime.MemberRuntime;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One request for a verified handover or a drill. It decides which {@link HandoverAttempt}s to
 * make, observes the members for them, and collects their results. {@link #run} has its own thread;
 * {@link #poll}, {@link #markAsAborted} and {@link #isRunning} are thread-safe. Times are in
 * milliseconds.
 */
final class HandoverRun {
  static final String WRONG_SETUP =
      "A drill needs a VIP that follows the leader, and daemons that can see it. Set"
          + " promotion.track-file and promotion.vip. If leadership follows the VIP, rehearse by"
          + " stopping keepalived on its holder instead.";

  static final String INTERRUPTED = "the command was interrupted";

  /** A drill ends early if its requester has not polled for this long. */
  private static final long REQUESTER_TIMEOUT = 3_000;

  /** The previous handover can make a member look unready for this long. */
  private static final long SETTLE_TIME = 2_000;

  /** How long a drill waits for the members' results on one holder's advertisements. */
  private static final long VRRP_TIMEOUT = 30_000;

  private static final long POLL = 25;
  private static final long REQUEST_TIMEOUT = 3_000;

  private static final Logger log = LoggerFactory.getLogger(HandoverRun.class);

  private final MemberRuntime runtime;
  private final Set<String> vrrpUnchecked = new TreeSet<>();
  final PlannedHandovers handovers;
  final HandoverTrials trials;
  final ProbeRunner probes;
  final VipBaseline baseline;

  /** The member that led at the start. */
  final String origin;

  /** The origin and the current standby. */
  private final Map<String, Observed> observed = new TreeMap<>();

  private final List<Standby> results = new CopyOnWriteArrayList<>();

  /** A sentence for the report of a success, or empty if all probes counted. */
  private String leftOutNotice = "";

  private volatile String step = "starting";
  private volatile @Nullable HandoverReport end;
  private volatile boolean cancelled;
  private volatile boolean aborted;
  private volatile long polledAt;

  HandoverRun(
      MemberRuntime runtime,
      PlannedHandovers handovers,
      HandoverTrials trials,
      ProbeRunner probes,
      String origin) {
    this.handovers = handovers;
    this.trials = trials;
    this.probes = probes;
    this.origin = origin;
    this.runtime = runtime;
    this.baseline = new VipBaseline(handovers.raft(), probes, this);
    this.polledAt = now();
  }

  HandoverReport poll(boolean cancel) {
    if (cancel) {
      cancelled = true;
    }
    polledAt = now();
    HandoverReport last = end;
    return last != null ? last : HandoverReport.of(Outcome.RUNNING, step);
  }

  boolean isCancelled() {
    return cancelled || now() - polledAt >= REQUESTER_TIMEOUT;
  }

  /** Records that the interrupt which follows comes from a forced command. */
  void markAsAborted() {
    aborted = true;
  }

  boolean isRunning() {
    return end == null;
  }

  /**
   * @param successor null for a drill
   * @param timeout how long a drill waits for each standby to catch up
   */
  void run(@Nullable String successor, Duration timeout) {
    HandoverReport report =
        report(
            Outcome.FAILED, "An internal error ended the handover. See the log of " + self() + ".");
    try {
      if (!handovers.config().promotion().verifiesHandovers()) {
        report = HandoverReport.of(Outcome.UNVERIFIABLE, WRONG_SETUP);
      } else {
        report = successor == null ? drill(timeout) : handOver(successor);
      }
    } catch (InterruptedException e) {
      report =
          report(
              Outcome.FAILED,
              aborted
                  ? "A command with --force took over, so the handover was neither verified nor"
                      + " rolled back. Run ssyncdctl status to see which member is serving."
                  : self() + " is stopping, so the handover was not verified.");
    } catch (RuntimeException e) {
      log.error("Internal error while verifying a handover.", e);
    } finally {
      end = report;
    }
    if (report.outcome() == Outcome.FAILED || report.outcome() == Outcome.UNCHECKED) {
      log.warn("{}", report.text());
    } else if (report.outcome() == Outcome.PASSED) {
      log.info("{}", report.text());
    }
  }

  private HandoverReport handOver(String successor) throws InterruptedException {
    if (successor.equals(origin) && isMarked(origin)) {
      return verifyInPlace();
    }
    if (successor.equals(origin) || !canLead(origin)) {
      return HandoverReport.of(Outcome.UNVERIFIABLE, "");
    }
    // The successor may have just started, or just left maintenance mode.
    for (long start = now(); !canLead(successor); pause()) {
      if (now() - start >= SETTLE_TIME) {
        return notStarted(successor, successor + " is unreachable or cannot lead");
      }
    }
    HandoverReport report = new HandoverAttempt(this, successor).run(/* comeBack= */ false);
    return report != null
        ? report
        : report(Outcome.PASSED, successor + " has taken over and holds the VIP." + leftOutNotice);
  }

  /**
   * Removes the mark from a leader that serves. Every probe must pass, because no other balancer
   * shows which ones can, and the mark may be due to any of them.
   */
  private HandoverReport verifyInPlace() throws InterruptedException {
    step = "verifying that " + origin + " serves clients";
    String cause;
    try {
      watch(origin, Step.OBSERVE);
      cause = baseline.describeMissing(baseline.measure(origin, origin));
      if (!origin.equals(leader()) || !holders().equals(Set.of(origin))) {
        cause = "it does not both lead and hold the VIP alone";
      }
    } catch (StepFailedException e) {
      cause = e.getMessage();
    }
    if (cause != null) {
      return report(
          Outcome.FAILED,
          origin
              + " stays not ready, because it was not seen to serve clients on the VIP ("
              + cause
              + ").");
    }
    tell(origin, Step.PASS, "");
    return report(
        Outcome.PASSED, origin + " serves clients, and is no longer marked as not ready.");
  }

  private HandoverReport drill(Duration timeout) throws InterruptedException {
    List<String> standbys =
        handovers.raft().members().stream()
            .filter(member -> !member.witness() && !member.name().equals(origin))
            .map(member -> member.name())
            .toList();
    if (!canLead(origin)
        || standbys.stream().allMatch(name -> readinessOf(name).isInMaintenance())) {
      return HandoverReport.of(
          Outcome.REFUSED,
          "A drill needs a serving leader, and a standby that is not in maintenance mode.");
    }
    HandoverReport failure = null;
    for (String standby : standbys) {
      if (failure != null) {
        results.add(Standby.untried(standby, Outcome.SKIPPED, "the drill had already stopped"));
      } else if (readinessOf(standby).isInMaintenance()) {
        results.add(Standby.untried(standby, Outcome.SKIPPED, "it is in maintenance mode"));
      } else {
        failure = rehearse(standby, timeout);
      }
    }
    String blocked = failure == null ? findVrrpFailure(origin) : null;
    if (blocked != null) {
      return report(Outcome.FAILED, origin + " is serving again, but " + blocked + ".");
    }
    String vrrpNotice =
        vrrpUnchecked.isEmpty()
            ? ""
            : " Whether VRRP reaches " + String.join(" and ", vrrpUnchecked) + " is unchecked.";
    return failure != null
        ? report(Outcome.FAILED, failure.text())
        : report(
            Outcome.PASSED,
            "The drill passed. " + origin + " is serving again." + leftOutNotice + vrrpNotice);
  }

  /** Returns null if the standby passed. */
  private @Nullable HandoverReport rehearse(String standby, Duration timeout)
      throws InterruptedException {
    long start = now();
    GracePeriod refusal = new GracePeriod(Duration.ofMillis(SETTLE_TIME));
    while (true) {
      if (isCancelled()) {
        return notStarted(standby, INTERRUPTED);
      }
      if (!origin.equals(leader())) {
        return notStarted(standby, origin + " is no longer the leader");
      }
      if (!canLead(standby)) {
        return notStarted(standby, standby + " is unreachable or cannot lead");
      }
      LeadershipTransferDecision check = handovers.check(standby, false, /* retry= */ true);
      if (check.verdict() == Verdict.PROCEED) {
        List<String> blocked =
            trials.members().keepalivedAgreement().deliveryFrom(origin).failures();
        return !blocked.isEmpty()
            ? notStarted(standby, blocked.get(0))
            : new HandoverAttempt(this, standby).run(/* comeBack= */ true);
      }
      if (refusal.update(check.verdict() == Verdict.REFUSE, runtime.nanoTime())
          || now() - start >= timeout.toMillis()) {
        return notStarted(standby, check.reason());
      }
      step = check.reason();
      pause();
    }
  }

  /**
   * Waits until the other balancers have received the holder's advertisements, and returns null if
   * all that can tell have. A handover alone succeeds without VRRP, because the strict gate moves
   * the VIP.
   */
  @Nullable String findVrrpFailure(String holder) throws InterruptedException {
    long start = now();
    while (true) {
      var delivery = trials.members().keepalivedAgreement().deliveryFrom(holder);
      if (!delivery.failures().isEmpty()) {
        return delivery.failures().get(0);
      }
      if (delivery.pending().isEmpty()) {
        vrrpUnchecked.addAll(delivery.unchecked());
        return null;
      }
      if (isCancelled()) {
        return INTERRUPTED;
      }
      if (!holder.equals(leader()) || now() - start > VRRP_TIMEOUT) {
        return delivery.pending().get(0) + " did not confirm the VRRP advertisements of " + holder;
      }
      step = "waiting for the VRRP advertisements of " + holder;
      pause();
    }
  }

  HandoverReport notStarted(String standby, String cause) {
    results.add(Standby.untried(standby, Outcome.FAILED, cause));
    return report(
        Outcome.FAILED,
        "The handover to " + standby + " did not take place: " + withoutFullStop(cause) + ".");
  }

  void onProbeLeftOut(String cause) {
    leftOutNotice = " Probes that did not pass beforehand were left out (" + cause + ").";
  }

  void setStep(String step) {
    this.step = step;
  }

  void addResult(Standby result) {
    results.add(result);
  }

  HandoverReport report(Outcome outcome, String text) {
    String leader = leader();
    return new HandoverReport(
        outcome, text, leader != null && holders().contains(leader) ? leader : null, results);
  }

  static String withoutFullStop(String text) {
    return text.endsWith(".") ? text.substring(0, text.length() - 1) : text;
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
        latest = request.isCompletedExceptionally() ? latest : runtime.join(request);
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
