package io.ssyncd.node.leader;

import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.node.LeadershipTransferDecision;
import io.ssyncd.node.LeadershipTransferDecision.Verdict;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.handover.HandoverReport;
import io.ssyncd.node.handover.HandoverReport.Outcome;
import io.ssyncd.node.handover.HandoverReport.Standby;
import io.ssyncd.node.leader.HandoverTrials.Observation;
import io.ssyncd.node.leader.HandoverTrials.Step;
import io.ssyncd.node.policy.Facts;
import io.ssyncd.node.policy.HandoverVerification;
import io.ssyncd.node.policy.InterruptionMeter;
import io.ssyncd.node.probe.ProbeResult;
import io.ssyncd.node.probe.ProbeRunner;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One verified handover or drill. It moves leadership, feeds {@link HandoverVerification} with what
 * it observes, and brings leadership back to the member that was serving (the origin). {@link #run}
 * has its own thread; {@link #poll} and {@link #isRunning} are thread-safe. Times are in
 * milliseconds.
 */
final class HandoverRun {
  static final String WRONG_SETUP =
      "A drill needs a VIP that follows the leader, and daemons that can see it. Set"
          + " promotion.track-file and promotion.vip. If leadership follows the VIP, rehearse by"
          + " stopping keepalived on its holder instead.";

  private static final String INTERRUPTED = "the command was interrupted";

  private static final long POLL = 25;
  private static final long PROBE_INTERVAL = 100;

  /** A response that takes this much longer than before the handover counts as a failure. */
  private static final long PROBE_PATIENCE = 900;

  /** Leaves the other half of 3 s for the way back. */
  private static final long MAX_INTERRUPTION = 1_500;

  /**
   * The limit when going back would not help clients. With {@code advert_int 1}, keepalived needs
   * up to 4 s to take a VIP that no host advertises.
   */
  private static final long SLOW_INTERRUPTION = 5_000;

  /** A service on a dataset starts only when the successor has made the dataset writable. */
  private static final long DATASET_INTERRUPTION = 30_000;

  /** How old the status message of a member before release 1.2.0 may be. */
  private static final long STATUS_DELAY = 1_000;

  /** Covers the datasets' two timeouts of a minute each. */
  private static final long TRANSFER_TIMEOUT = 150_000;

  private static final long REQUEST_TIMEOUT = 3_000;
  private static final long RETURN_TIMEOUT = 15_000;

  /** A drill ends early if its requester has not polled for this long. */
  private static final long REQUESTER_TIMEOUT = 3_000;

  /** The previous handover can make a member look unready for this long. */
  private static final long SETTLE_TIME = 2_000;

  private static final Logger log = LoggerFactory.getLogger(HandoverRun.class);

  private final PlannedHandovers handovers;
  private final HandoverTrials trials;
  private final ProbeRunner probes;
  private final String origin;
  private final List<Standby> results = new CopyOnWriteArrayList<>();

  /** The origin and the current standby. */
  private final Map<String, Observed> observed = new TreeMap<>();

  private volatile String step = "starting";
  private volatile @Nullable HandoverReport end;
  private volatile boolean cancelled;
  private volatile long polledAt;

  HandoverRun(
      PlannedHandovers handovers, HandoverTrials trials, ProbeRunner probes, String origin) {
    this.handovers = handovers;
    this.trials = trials;
    this.probes = probes;
    this.origin = origin;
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

  private boolean isCancelled() {
    return cancelled || now() - polledAt >= REQUESTER_TIMEOUT;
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
      report = report(Outcome.FAILED, self() + " is stopping, so the handover was not verified.");
    } catch (RuntimeException e) {
      log.error("Internal error while verifying a handover.", e);
    } finally {
      end = report;
    }
    if (report.outcome() == Outcome.FAILED) {
      log.warn("{}", report.text());
    } else if (report.outcome() == Outcome.PASSED) {
      log.info("{}", report.text());
    }
  }

  private HandoverReport handOver(String successor) throws InterruptedException {
    if (successor.equals(origin) || !canLead(origin)) {
      return HandoverReport.of(Outcome.UNVERIFIABLE, "");
    }
    // The successor may have just started, or just left maintenance mode.
    for (long start = now(); !canLead(successor); pause()) {
      if (now() - start >= SETTLE_TIME) {
        return notStarted(successor, successor + " is unreachable or cannot lead");
      }
    }
    HandoverReport report = new Attempt(successor).run(/* comeBack= */ false);
    return report != null
        ? report
        : report(Outcome.PASSED, successor + " has taken over and serves clients.");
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
    return failure != null
        ? report(Outcome.FAILED, failure.text())
        : report(Outcome.PASSED, "The drill passed. " + origin + " is serving again.");
  }

  /** Returns null if the standby passed. */
  private @Nullable HandoverReport rehearse(String standby, Duration timeout)
      throws InterruptedException {
    long start = now();
    long refusedSince = Long.MAX_VALUE;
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
        return new Attempt(standby).run(/* comeBack= */ true);
      }
      refusedSince =
          check.verdict() == Verdict.REFUSE ? Math.min(refusedSince, now()) : Long.MAX_VALUE;
      if (now() - refusedSince >= SETTLE_TIME || now() - start >= timeout.toMillis()) {
        return notStarted(standby, check.reason());
      }
      step = check.reason();
      pause();
    }
  }

  private HandoverReport notStarted(String standby, String cause) {
    results.add(Standby.untried(standby, Outcome.FAILED, cause));
    return report(
        Outcome.FAILED,
        "The handover to " + standby + " did not take place: " + withoutFullStop(cause) + ".");
  }

  /** The handover to one standby, and the way back. */
  private final class Attempt {
    private final String standby;
    private final InterruptionMeter meter = new InterruptionMeter();

    /** The rounds of probes that have not ended. They can outlast their verification. */
    private final List<Round> pending = new ArrayList<>();

    private String prober = origin;
    private Baseline baseline = new Baseline(null, List.of(), 0);

    Attempt(String standby) {
      this.standby = standby;
    }

    /** Returns null if the standby passed and, if it should, the origin serves again. */
    @Nullable HandoverReport run(boolean comeBack) throws InterruptedException {
      observed.clear();
      try {
        for (String member : List.of(origin, standby)) {
          Observation its = await(trials.send(member, Step.BEGIN, ""), REQUEST_TIMEOUT);
          observed.put(member, new Observed(member, its));
          if (!its.verifiable()) {
            return comeBack
                ? notStarted(standby, member + " lacks promotion.track-file or promotion.vip")
                : HandoverReport.of(Outcome.UNVERIFIABLE, "");
          }
        }
        return handOverAndReturn(comeBack);
      } catch (StepFailedException e) {
        return notStarted(standby, "the members could not prepare for it (" + e.getMessage() + ")");
      } finally {
        tell(standby, Step.END, "");
        tell(origin, Step.END, "");
      }
    }

    private @Nullable HandoverReport handOverAndReturn(boolean comeBack)
        throws InterruptedException {
      step = "probing the VIP before the handover to " + standby;
      CompletableFuture<Baseline> measured = measureBaseline();
      while (!measured.isDone()) {
        pause();
      }
      baseline = measured.join();
      if (isCancelled()) {
        return notStarted(standby, INTERRUPTED);
      }
      boolean wasServing =
          holders().contains(origin)
              && readinessOf(origin)
                  .without(MemberReadiness.HANDOVER)
                  .without(MemberReadiness.CLUSTER)
                  .resourcesWithProblems()
                  .values()
                  .stream()
                  .noneMatch(problem -> problem.impact() == Readiness.Impact.OUTAGE);
      step = "transferring leadership to " + standby;
      CompletableFuture<Void> transfer = handovers.transferTo(standby);
      try {
        awaitElection(standby, transfer);
      } catch (StepFailedException e) {
        String back = origin.equals(leader()) ? null : giveBack(/* urgent= */ true);
        return notStarted(
            standby,
            withoutFullStop(String.valueOf(e.getMessage())) + (back == null ? "" : "; " + back));
      }
      step = "verifying that " + standby + " serves clients";
      String cause =
          verify(origin, standby, wasServing ? MAX_INTERRUPTION : SLOW_INTERRUPTION, transfer);
      return cause == null ? onPassed(comeBack) : onFailed(cause);
    }

    private @Nullable HandoverReport onPassed(boolean comeBack) throws InterruptedException {
      String missing = observationOf(standby).missing();
      Boolean complete = trials.isSupportedBy(standby) ? Boolean.valueOf(missing.isEmpty()) : null;
      tell(standby, Step.PASS, "");
      String back = comeBack ? giveBack(/* urgent= */ false) : null;
      if (back != null) {
        record(Outcome.FAILED, "the handover back failed: " + back, complete);
        if (origin.equals(leader()) && !holders().contains(origin)) {
          // The mark makes the origin pass leadership on to a member that can take the VIP.
          tell(origin, Step.FAIL, back);
        }
        return report(
            Outcome.FAILED,
            standby
                + " served clients, but the handover back to "
                + origin
                + " failed: "
                + back
                + ". Run ssyncdctl status now.");
      }
      if (comeBack && !missing.isEmpty()) {
        record(Outcome.FAILED, missing, complete);
        return report(
            Outcome.FAILED,
            standby
                + " served clients, but its sessions were incomplete: "
                + missing
                + ". "
                + origin
                + " is serving again.");
      }
      record(Outcome.PASSED, "", complete);
      return null;
    }

    private HandoverReport onFailed(String cause) throws InterruptedException {
      Observation last = observationOf(standby);
      Boolean complete =
          trials.isSupportedBy(standby) && last.promoted()
              ? Boolean.valueOf(last.missing().isEmpty())
              : null;
      // Clients may be waiting, so the way back does not wait for the response.
      CompletableFuture<Observation> marking = trials.send(standby, Step.FAIL, cause);
      String back = giveBack(/* urgent= */ true);
      Duration interruption = record(Outcome.FAILED, cause, complete).interruption();
      StringBuilder text =
          new StringBuilder("The handover to " + standby + " failed: " + cause + ". ");
      if (back != null) {
        text.append(
            "The handover back to "
                + origin
                + " failed too: "
                + back
                + ". Run ssyncdctl status now.");
      } else if (interruption == null) {
        text.append(origin + " is serving again.");
      } else {
        text.append(
            String.format(
                Locale.ROOT,
                "%s is serving again, after an interruption of %.1f s.",
                origin,
                interruption.toMillis() / 1e3));
      }
      boolean marked =
          trials.isSupportedBy(standby) && marking.isDone() && !marking.isCompletedExceptionally();
      text.append(
          marked
              ? " " + standby + " is not ready until ssyncdctl drill or a switch to it succeeds."
              : " "
                  + standby
                  + " could not be marked as not ready, because it is unreachable or runs an older"
                  + " release.");
      return report(Outcome.FAILED, text.toString());
    }

    private Standby record(Outcome outcome, String cause, @Nullable Boolean complete) {
      int count = baseline.probes().size();
      Standby result =
          new Standby(
              standby,
              outcome,
              cause,
              count,
              count == 0 ? null : Duration.ofMillis(meter.longest(now())),
              complete);
      results.add(result);
      return result;
    }

    /**
     * Returns leadership to the origin, and returns why it does not serve, or null.
     *
     * @param urgent whether to skip the preparations of a planned transfer, which can take a minute
     */
    private @Nullable String giveBack(boolean urgent) throws InterruptedException {
      step = "returning leadership to " + origin;
      String cause = null;
      // A leader with a fault also hands over by itself, and may choose a third member.
      for (long start = now(); now() - start < RETURN_TIMEOUT || !urgent; urgent = true) {
        if (readinessOf(origin).isInMaintenance()) {
          return origin + " is in maintenance mode";
        }
        CompletableFuture<Void> transfer =
            urgent ? handovers.raft().transfer(origin) : handovers.transferTo(origin);
        try {
          awaitElection(origin, transfer);
          cause = verify(standby, origin, SLOW_INTERRUPTION, transfer);
        } catch (StepFailedException e) {
          cause = withoutFullStop(String.valueOf(e.getMessage()));
          start = urgent ? start : now();
          pause();
          continue;
        }
        if (cause == null) {
          tell(origin, Step.PASS, "");
        }
        if (cause == null || origin.equals(leader())) {
          break;
        }
      }
      return cause;
    }

    /** Waits for the transfer to elect the member. Meanwhile it keeps the baseline recent. */
    private void awaitElection(String member, CompletableFuture<Void> transfer)
        throws InterruptedException, StepFailedException {
      CompletableFuture<Baseline> next = null;
      long start = now();
      for (long measuredAt = start; !member.equals(leader()) && !transfer.isDone(); pause()) {
        if (now() - start >= TRANSFER_TIMEOUT) {
          throw new StepFailedException(member + " did not become the leader in time");
        }
        if (next != null && next.isDone() && origin.equals(leader())) {
          baseline = next.join();
          next = null;
          measuredAt = now();
        } else if (next == null && member.equals(standby) && now() - measuredAt >= 1_000) {
          next = measureBaseline();
        }
      }
      if (!member.equals(leader())) {
        await(transfer, 0);
      }
    }

    /** Returns why the new leader does not serve, or null if it does. */
    private @Nullable String verify(
        String from, String to, long limit, CompletableFuture<Void> transfer)
        throws InterruptedException {
      boolean datasets =
          readinessOf(self()).subjects().keySet().stream()
              .anyMatch(name -> name.startsWith("dataset "));
      // A service that standbys do not run needs time to start.
      boolean startsOnPromotion = !baseline.probes().stream().allMatch(Probe::standbys);
      long startupTime =
          Math.max(
              datasets ? DATASET_INTERRUPTION : 0,
              startsOnPromotion ? handovers.settings().deadline() : 0);
      boolean outdated = !trials.isSupportedBy(from) || !trials.isSupportedBy(to);
      HandoverVerification verification =
          new HandoverVerification(
              handovers.settings(),
              from,
              to,
              baseline.probes().stream().map(Probe::name).collect(Collectors.toSet()),
              Math.max(limit, startupTime) + baseline.latency() + (outdated ? STATUS_DELAY : 0),
              now());
      prober = Objects.requireNonNullElse(baseline.bystander(), from);
      long nextRoundAt = now();
      HandoverVerification.Verdict verdict;
      do {
        // Rounds overlap, because a lost packet delays its round by a second.
        if (!baseline.probes().isEmpty() && now() >= nextRoundAt) {
          nextRoundAt = now() + PROBE_INTERVAL;
          sendRound(verification);
        }
        pause();
        evaluateEndedRounds(from);
        verdict =
            verification.decide(
                new HandoverVerification.View(leader(), holders(), observationOf(to).promoted()),
                now());
      } while (verdict == null);
      if (verdict.cause() != null) {
        return verdict.cause();
      }
      try {
        // With datasets, the transfer ends when they are writable on the new leader.
        await(transfer, TRANSFER_TIMEOUT);
        return null;
      } catch (StepFailedException e) {
        return withoutFullStop(String.valueOf(e.getMessage()));
      }
    }

    /**
     * Probes the VIP from all members but the origin. It prefers a member that takes no part in the
     * handover, because that one can probe without a break.
     */
    private CompletableFuture<Baseline> measureBaseline() {
      CompletableFuture<Baseline> best =
          CompletableFuture.completedFuture(new Baseline(null, List.of(), 0));
      List<Probe> all = probes.probes();
      Duration timeout =
          all.stream().map(Probe::timeout).max(Comparator.naturalOrder()).orElse(Duration.ZERO);
      Comparator<Baseline> order =
          Comparator.comparingInt((Baseline each) -> each.probes().size())
              .thenComparing(each -> each.bystander() != null);
      for (var member : handovers.raft().members()) {
        String name = member.name();
        if (member.reachable() && !name.equals(origin)) {
          best =
              best.thenCombine(
                  probes
                      .probeVip(name, all, timeout)
                      .thenApply(its -> Baseline.of(name.equals(standby) ? null : name, all, its)),
                  (one, other) -> order.compare(other, one) > 0 ? other : one);
        }
      }
      return best;
    }

    private void sendRound(HandoverVerification verification) {
      long now = now();
      Duration timeout = Duration.ofMillis(PROBE_PATIENCE + baseline.latency());
      pending.add(
          new Round(
              verification, now, prober, probes.probeVip(prober, baseline.probes(), timeout)));
      meter.onSent(now);
    }

    /** If the bystander cannot probe, the predecessor takes its place, and the other way round. */
    private void evaluateEndedRounds(String predecessor) {
      for (Round round : pending.stream().filter(each -> each.results().isDone()).toList()) {
        pending.remove(round);
        List<ProbeResult> its = round.results().join();
        if (its.stream().anyMatch(result -> result.outcome() == ProbeResult.Outcome.NOT_RUN)) {
          meter.onNotRun(round.sentAt());
          round.verification().onProbesNotRun();
          String bystander = baseline.bystander();
          prober = bystander == null || bystander.equals(round.prober()) ? predecessor : bystander;
        } else {
          Map<String, String> failed =
              its.stream()
                  .filter(ProbeResult::failed)
                  .collect(Collectors.toMap(ProbeResult::probe, ProbeResult::cause));
          meter.onResult(round.sentAt(), failed.isEmpty());
          round.verification().onProbeRound(round.sentAt(), failed, now());
        }
      }
    }
  }

  private record Round(
      HandoverVerification verification,
      long sentAt,
      String prober,
      CompletableFuture<List<ProbeResult>> results) {}

  /**
   * The probes that passed on the VIP before the handover.
   *
   * @param bystander the member that sent them, or null if that was the successor
   * @param latency how long the slowest one took
   */
  private record Baseline(@Nullable String bystander, List<Probe> probes, long latency) {
    static Baseline of(@Nullable String bystander, List<Probe> all, List<ProbeResult> results) {
      List<Probe> passed = new ArrayList<>();
      long latency = 0;
      for (int i = 0; i < all.size(); i++) {
        if (results.get(i).passed()) {
          passed.add(all.get(i));
          latency = Math.max(latency, results.get(i).duration().toMillis());
        }
      }
      return new Baseline(bystander, passed, latency);
    }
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

  private Observation observationOf(String member) {
    return Objects.requireNonNull(observed.get(member)).latest;
  }

  /** An unreachable member does not count, because its last report may be outdated. */
  private Set<String> holders() {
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

  private void pause() throws InterruptedException {
    Thread.sleep(POLL);
    observed.values().forEach(Observed::refresh);
  }

  private <T> T await(CompletableFuture<T> future, long timeout)
      throws InterruptedException, StepFailedException {
    for (long start = now(); !future.isDone() && now() - start < timeout; ) {
      pause();
    }
    try {
      return future.get(0, TimeUnit.MILLISECONDS);
    } catch (ExecutionException e) {
      throw new StepFailedException(FailureCause.messageOf(FailureCause.unwrap(e)));
    } catch (TimeoutException e) {
      throw new StepFailedException("no response within " + timeout / 1_000 + " s");
    }
  }

  private void tell(String member, Step what, String cause) throws InterruptedException {
    try {
      await(trials.send(member, what, cause), REQUEST_TIMEOUT);
    } catch (StepFailedException e) {
      log.warn("{} did not confirm step {} of the handover: {}.", member, what, e.getMessage());
    }
  }

  private HandoverReport report(Outcome outcome, String text) {
    String leader = leader();
    return new HandoverReport(
        outcome, text, leader != null && holders().contains(leader) ? leader : null, results);
  }

  private boolean canLead(String member) {
    Facts.Peer peer = facts().peer(member);
    return peer != null
        ? peer.canLead()
        : member.equals(self())
            && !handovers.settings().witness()
            && !facts().local().maintenance();
  }

  private MemberReadiness readinessOf(String member) {
    Facts facts = facts();
    Facts.Peer peer = facts.peer(member);
    return peer == null ? facts.local().readiness() : peer.readiness();
  }

  private Facts facts() {
    return handovers.collector().collectForPlannedHandover();
  }

  private @Nullable String leader() {
    return handovers.raft().status().leader();
  }

  private String self() {
    return handovers.settings().self();
  }

  private long now() {
    return handovers.collector().now();
  }

  private static String withoutFullStop(String text) {
    return text.endsWith(".") ? text.substring(0, text.length() - 1) : text;
  }

  /** A request to a member or a leadership transfer failed. The message is for operators. */
  private static final class StepFailedException extends Exception {
    private static final long serialVersionUID = 1L;

    StepFailedException(String message) {
      super(message);
    }
  }
}
