package io.ssyncd.node.leader;

import static io.ssyncd.node.leader.HandoverRun.withoutFullStop;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.handover.HandoverReport;
import io.ssyncd.node.handover.HandoverReport.Outcome;
import io.ssyncd.node.handover.HandoverReport.Standby;
import io.ssyncd.node.leader.HandoverRun.StepFailedException;
import io.ssyncd.node.leader.HandoverTrials.Observation;
import io.ssyncd.node.leader.HandoverTrials.Step;
import io.ssyncd.node.policy.HandoverVerification;
import io.ssyncd.node.policy.InterruptionMeter;
import io.ssyncd.node.probe.ProbeResult;
import io.ssyncd.node.probe.ProbeRunner;
import io.ssyncd.node.vip.FloatingIp.Move;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The verified handover to one standby, and the rollback to the member that was serving (the
 * origin). It feeds {@link HandoverVerification} with what it observes. It runs on the thread of
 * its {@link HandoverRun}. Times are in milliseconds.
 *
 * <p>The probes run up to three times beforehand, and one that passes once counts until the command
 * ends. If none counts, only the VIP is checked and no mark is removed. Clients may go unserved for
 * 1.5 s plus the probes' earlier response time, or for 5 s if the origin lacked the VIP or had an
 * outage, and longer while an API moves the VIP. A rollback waits up to 5 s for the origin's
 * dataset replicas. An origin that then fails the verification is marked too. An origin that was
 * already marked loses its mark only if every configured probe was verified.
 */
final class HandoverAttempt {
  private static final long PROBE_INTERVAL = 100;

  /** A probe of a static floating IP makes the balancers list all their connections. */
  private static final long FLOATING_IP_INTERVAL = 500;

  /** A response that takes this much longer than before the handover counts as a failure. */
  private static final long PROBE_PATIENCE = 900;

  /** Half of the allowed interruption of 3 s. The rollback gets the other half. */
  private static final long MAX_INTERRUPTION = 1_500;

  /**
   * The limit when going back would not help clients. With {@code advert_int 1}, keepalived needs
   * up to 4 s to take a VIP that no host advertises.
   */
  private static final long SLOW_INTERRUPTION = 5_000;

  /** A service on a dataset starts only when the successor has made the dataset writable. */
  private static final long DATASET_INTERRUPTION = 30_000;

  /** Covers the datasets' two timeouts of a minute each. */
  private static final long TRANSFER_TIMEOUT = 150_000;

  private static final long RETURN_TIMEOUT = 15_000;

  private static final String SILENT = "its daemon stopped responding";

  private final HandoverRun run;
  private final PlannedHandovers handovers;
  private final HandoverTrials trials;
  private final ProbeRunner probes;
  private final VipBaseline measurements;
  private final String origin;
  private final String standby;
  private final InterruptionMeter meter = new InterruptionMeter();

  /** The rounds of probes that have not ended. They can outlast their verification. */
  private final List<Round> pending = new ArrayList<>();

  private String prober;
  private VipBaseline.Selection baseline = new VipBaseline.Selection(null, List.of(), 0);
  private boolean wasMarked;

  /** Whether the standby's script has moved a floating IP away from the origin. */
  private boolean addressMoved;

  /** A probe that the baseline lacks may be the very one that marked the origin. */
  private boolean keepsMarkOfOrigin;

  /** Why no probe counts although some are configured; otherwise null. */
  private @Nullable String unchecked;

  HandoverAttempt(HandoverRun run, String standby) {
    this.run = run;
    this.handovers = run.handovers;
    this.trials = run.trials;
    this.probes = run.probes;
    this.measurements = run.baseline;
    this.origin = run.origin;
    this.standby = standby;
    this.prober = origin;
  }

  /** Returns null if the standby passed and, if it should, the origin serves again. */
  @Nullable HandoverReport run(boolean comeBack) throws InterruptedException {
    wasMarked = run.isMarked(standby);
    keepsMarkOfOrigin = run.isMarked(origin);
    run.unwatchAll();
    try {
      for (String member : List.of(origin, standby)) {
        if (!run.watch(member, Step.BEGIN).verifiable()) {
          return comeBack
              ? run.notStarted(standby, member + " lacks promotion.track-file or promotion.vip")
              : HandoverReport.of(Outcome.UNVERIFIABLE, "");
        }
      }
      return handOverAndReturn(comeBack);
    } catch (StepFailedException e) {
      return run.notStarted(
          standby, "the members could not prepare for it (" + e.getMessage() + ")");
    } finally {
      run.tell(standby, Step.END, "");
      run.tell(origin, Step.END, "");
    }
  }

  private @Nullable HandoverReport handOverAndReturn(boolean comeBack) throws InterruptedException {
    run.setStep("probing the VIP before the handover to " + standby);
    baseline = measurements.measure(origin, standby);
    if (run.isCancelled()) {
      return run.notStarted(standby, HandoverRun.INTERRUPTED);
    }
    String missing = measurements.describeMissing(baseline);
    keepsMarkOfOrigin &= missing != null;
    if (baseline.probes().isEmpty() && missing != null) {
      // A switch goes ahead, because it may be the way out of the origin's outage.
      unchecked =
          "no probe passed on the VIP while " + origin + " was the leader (" + missing + ")";
      if (comeBack) {
        run.addResult(Standby.untried(standby, Outcome.SKIPPED, unchecked));
        return run.report(
            Outcome.FAILED,
            "The drill tried no handover to "
                + standby
                + ", because "
                + unchecked
                + ". Correct the probe or the service, and run the drill again.");
      }
    }
    if (missing != null) {
      run.onProbeLeftOut(missing);
    }
    boolean wasServing =
        run.holders().contains(origin)
            && run
                .readinessOf(origin)
                .without(MemberReadiness.HANDOVER)
                .without(MemberReadiness.CLUSTER)
                .resourcesWithProblems()
                .values()
                .stream()
                .noneMatch(problem -> problem.impact() == Readiness.Impact.OUTAGE);
    run.setStep("transferring leadership to " + standby);
    CompletableFuture<Void> transfer = handovers.transferTo(standby);
    try {
      awaitElection(standby, transfer);
    } catch (StepFailedException e) {
      String back = origin.equals(run.leader()) ? null : giveBack(/* urgent= */ true);
      return run.notStarted(
          standby,
          withoutFullStop(String.valueOf(e.getMessage())) + (back == null ? "" : "; " + back));
    }
    run.setStep("verifying that " + standby + " serves clients");
    String cause =
        verify(origin, standby, wasServing ? MAX_INTERRUPTION : SLOW_INTERRUPTION, transfer);
    return cause == null ? onPassed(comeBack) : onFailed(cause);
  }

  private @Nullable HandoverReport onPassed(boolean comeBack) throws InterruptedException {
    String missing = run.observationOf(standby).missing();
    boolean complete = missing.isEmpty();
    if (unchecked != null) {
      record(Outcome.UNCHECKED, unchecked, complete);
      return run.report(
          Outcome.UNCHECKED,
          standby
              + " holds the VIP, but its path to clients is unchecked, because "
              + unchecked
              + "."
              + (wasMarked
                  ? " It stays not ready after its failed handover, and may hand over to a better"
                      + " member. While it leads, run ssyncdctl switch master on it to verify it."
                  : ""));
    }
    String blocked = comeBack ? run.findVrrpFailure(standby) : null;
    if (!run.tell(standby, Step.PASS, "")) {
      return onFailed(SILENT);
    }
    String back = comeBack ? giveBack(/* urgent= */ false) : null;
    if (back != null) {
      record(Outcome.FAILED, "the handover back failed: " + back, complete);
      return run.report(
          Outcome.FAILED,
          standby
              + " served clients, but the handover back to "
              + origin
              + " failed: "
              + back
              + ". Run ssyncdctl status now.");
    }
    if (comeBack && !run.tell(standby, Step.OBSERVE, "")) {
      // A further handover would put the quorum at risk.
      record(Outcome.FAILED, SILENT, complete);
      return run.report(
          Outcome.FAILED,
          standby + " served clients, but " + SILENT + ". " + origin + " is serving again.");
    }
    if (comeBack && !missing.isEmpty()) {
      record(Outcome.FAILED, missing, complete);
      return run.report(
          Outcome.FAILED,
          standby
              + " served clients, but its sessions were incomplete: "
              + missing
              + ". "
              + origin
              + " is serving again.");
    }
    if (blocked != null) {
      record(Outcome.FAILED, blocked, complete);
      return run.report(
          Outcome.FAILED,
          standby + " served clients, but " + blocked + ". " + origin + " is serving again.");
    }
    record(Outcome.PASSED, "", complete);
    return null;
  }

  private HandoverReport onFailed(String cause) throws InterruptedException {
    Observation last = run.observationOf(standby);
    Boolean complete = last.promoted() ? Boolean.valueOf(last.missing().isEmpty()) : null;
    // Clients may be waiting, so the rollback does not wait for the response.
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
    boolean marked = marking.isDone() && !marking.isCompletedExceptionally();
    text.append(
        marked
            ? " " + standby + " is not ready until ssyncdctl drill or a switch to it succeeds."
            : " " + standby + " could not be marked as not ready, because it is unreachable.");
    return run.report(Outcome.FAILED, text.toString());
  }

  private Standby record(Outcome outcome, String cause, @Nullable Boolean complete) {
    int count = baseline.probes().size();
    Standby result =
        new Standby(
            standby,
            outcome,
            cause,
            count,
            count == 0 ? null : Duration.ofMillis(meter.longest(run.now())),
            complete);
    run.addResult(result);
    return result;
  }

  /**
   * Returns leadership to the origin, and returns why it does not serve, or null.
   *
   * @param urgent whether to cut short the preparations of a planned transfer, which can take a
   *     minute
   */
  private @Nullable String giveBack(boolean urgent) throws InterruptedException {
    run.setStep("returning leadership to " + origin);
    String cause = null;
    long start = run.now();
    // A leader with a fault also hands over by itself, and may choose a third member.
    for (boolean first = true; first || run.now() - start < RETURN_TIMEOUT; first = false) {
      if (run.readinessOf(origin).isInMaintenance()) {
        return origin + " is in maintenance mode";
      }
      CompletableFuture<Void> transfer;
      if (first) {
        transfer = urgent ? handovers.rollBackTo(origin) : handovers.transferTo(origin);
      } else {
        transfer = handovers.raft().transfer(origin);
      }
      try {
        awaitElection(origin, transfer);
        cause = verify(standby, origin, SLOW_INTERRUPTION, transfer);
        if (cause == null || origin.equals(run.leader())) {
          break;
        }
      } catch (StepFailedException e) {
        cause = withoutFullStop(String.valueOf(e.getMessage()));
        run.pause();
      }
      start = first ? run.now() : start;
    }
    if (cause == null && unchecked == null && !keepsMarkOfOrigin) {
      run.tell(origin, Step.PASS, "");
    } else if (cause != null && origin.equals(run.leader())) {
      // The mark makes the origin pass leadership on to a member that can serve.
      run.tell(origin, Step.FAIL, cause);
    }
    return cause;
  }

  private void awaitElection(String member, CompletableFuture<Void> transfer)
      throws InterruptedException, StepFailedException {
    for (long start = run.now(); !member.equals(run.leader()) && !transfer.isDone(); run.pause()) {
      if (run.now() - start >= TRANSFER_TIMEOUT) {
        throw new StepFailedException(member + " did not become the leader in time");
      }
    }
    if (!member.equals(run.leader())) {
      run.await(transfer, 0);
    }
  }

  /** Returns why the new leader does not serve, or null if it does. */
  private @Nullable String verify(
      String from, String to, long limit, CompletableFuture<Void> transfer)
      throws InterruptedException {
    boolean datasets =
        run.readinessOf(run.self()).subjects().keySet().stream()
            .anyMatch(name -> name.startsWith("dataset "));
    // A service that standbys do not run needs time to start.
    boolean startsOnPromotion = !baseline.probes().stream().allMatch(Probe::standbys);
    long startupTime =
        Math.max(
            datasets ? DATASET_INTERRUPTION : 0,
            startsOnPromotion ? handovers.settings().deadline() : 0);
    HandoverVerification verification =
        new HandoverVerification(
            handovers.settings(),
            from,
            to,
            baseline.probes().stream().map(Probe::name).collect(Collectors.toSet()),
            Math.max(limit, startupTime) + baseline.latency(),
            run.now());
    if (to.equals(origin) && !addressMoved) {
      // While the API is down, a mark would make the origin give up the address that still works.
      verification.excuseMove();
    }
    prober = Objects.requireNonNullElse(baseline.bystander(), from);
    long nextRoundAt = run.now();
    HandoverVerification.Verdict verdict;
    do {
      // Rounds overlap, because a lost packet delays its round by a second.
      if (!baseline.probes().isEmpty() && run.now() >= nextRoundAt) {
        nextRoundAt =
            run.now() + (probes.hasStaticFloatingIp() ? FLOATING_IP_INTERVAL : PROBE_INTERVAL);
        sendRound(verification);
      }
      run.pause();
      evaluateEndedRounds(from);
      Move move = run.observationOf(to).move();
      addressMoved |= to.equals(standby) && run.holders().contains(to) && move.hasSucceeded();
      verification.onMove(move.limitMs(), move.pending(), move.failure());
      verdict =
          verification.decide(
              new HandoverVerification.View(
                  run.leader(), run.holders(), run.observationOf(to).promoted()),
              run.now());
    } while (verdict == null);
    if (verdict.cause() != null) {
      return verdict.cause();
    }
    try {
      // With datasets, the transfer ends when they are writable on the new leader.
      run.await(transfer, TRANSFER_TIMEOUT);
      return null;
    } catch (StepFailedException e) {
      return withoutFullStop(String.valueOf(e.getMessage()));
    }
  }

  private void sendRound(HandoverVerification verification) {
    long now = run.now();
    Duration timeout = Duration.ofMillis(PROBE_PATIENCE + baseline.latency());
    pending.add(
        new Round(verification, now, prober, probes.probeVip(prober, baseline.probes(), timeout)));
    meter.onSent(now);
  }

  /** If the bystander cannot probe, the predecessor takes its place, and the other way round. */
  private void evaluateEndedRounds(String predecessor) {
    for (Round round : pending.stream().filter(each -> each.results().isDone()).toList()) {
      pending.remove(round);
      List<ProbeResult> its = round.results().getNow(List.of());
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
        meter.onResult(
            round.sentAt(), its.stream().allMatch(each -> each.passed() || each.isMisrouted()));
        round.verification().onProbeRound(round.sentAt(), failed, run.now());
      }
    }
  }

  private record Round(
      HandoverVerification verification,
      long sentAt,
      String prober,
      CompletableFuture<List<ProbeResult>> results) {}
}
