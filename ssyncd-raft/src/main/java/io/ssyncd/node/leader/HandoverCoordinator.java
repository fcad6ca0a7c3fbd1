package io.ssyncd.node.leader;

import static java.util.concurrent.CompletableFuture.completedFuture;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.handover.HandoverReport;
import io.ssyncd.node.handover.HandoverReport.Outcome;
import io.ssyncd.node.handover.HandoverReport.Standby;
import io.ssyncd.node.handover.VerifiedHandovers;
import io.ssyncd.node.internal.LeadershipTransferDecision;
import io.ssyncd.node.policy.Facts;
import io.ssyncd.node.probe.ProbeRunner;
import io.ssyncd.node.runtime.MemberRuntime;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts one {@link HandoverRun} at a time on the leader, and lets the requesting member poll it.
 */
final class HandoverCoordinator implements VerifiedHandovers, AutoCloseable {
  private static final Duration POLL = Duration.ofMillis(100);
  private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(1);
  private static final Duration MAX_SILENCE = Duration.ofSeconds(10);

  /** A finished run is kept for its requester's last poll, although the next may have begun. */
  private static final int MAX_RUNS_KEPT = 8;

  private static final Logger log = LoggerFactory.getLogger(HandoverCoordinator.class);

  /** Members exchange the names of these constants. */
  private enum Request {
    START,
    POLL,
    CANCEL,
    CHECK_IDLE,
    ABORT
  }

  private final MemberRuntime runtime;
  private final String self;
  private final ReplicatedLog raft;
  private final PlannedHandovers handovers;
  private final HandoverTrials trials;
  private final ProbeRunner probes;
  private final BooleanSupplier hasClientTraffic;

  // Guarded by this.
  private final Map<String, HandoverRun> runs = new LinkedHashMap<>();
  private MemberRuntime.@Nullable Worker thread;
  private boolean closed;

  HandoverCoordinator(
      MemberRuntime runtime,
      PlannedHandovers handovers,
      HandoverTrials trials,
      ProbeRunner probes,
      BooleanSupplier hasClientTraffic) {
    this.runtime = runtime;
    this.self = handovers.settings().self();
    this.raft = handovers.raft();
    this.handovers = handovers;
    this.trials = trials;
    this.probes = probes;
    this.hasClientTraffic = hasClientTraffic;
  }

  @Override
  public LeadershipTransferDecision checkRetry(@Nullable String successor) {
    return handovers.check(successor, hasClientTraffic.getAsBoolean(), /* retry= */ true);
  }

  @Override
  public void requireIdle() throws LogUnavailableException {
    String refusal = sendToAll(Request.CHECK_IDLE);
    if (refusal != null) {
      throw new LogUnavailableException(refusal);
    }
  }

  @Override
  public boolean abort() {
    return sendToAll(Request.ABORT) != null;
  }

  /** Returns the response of a member that takes part in a run, or null if none does. */
  private @Nullable String sendToAll(Request request) {
    List<CompletableFuture<HandoverReport>> reports =
        raft.members().stream()
            .filter(member -> member.reachable())
            .map(member -> send(member.name(), request, "", null, Duration.ZERO))
            .toList();
    // A member that does not respond must not block the handover away from it.
    reports.forEach(runtime::join);
    return reports.stream()
        .map(runtime::join)
        .filter(report -> report.outcome() == Outcome.REFUSED)
        .map(HandoverReport::text)
        .findFirst()
        .orElse(null);
  }

  @Override
  public HandoverReport handOver(String successor, Progress progress)
      throws IOException, InterruptedException, LogUnavailableException {
    // The caller's plain transfer explains why this member cannot lead.
    boolean ineligible =
        successor.equals(self)
            && (handovers.settings().witness() || handovers.collector().localFacts().maintenance());
    return handovers.config().promotion().verifiesHandovers() && !ineligible
        ? request(successor, Duration.ZERO, progress)
        : HandoverReport.of(Outcome.UNVERIFIABLE, HandoverRun.WRONG_SETUP);
  }

  @Override
  public HandoverReport drill(Duration timeout, Progress progress)
      throws IOException, InterruptedException, LogUnavailableException {
    return request(null, timeout, progress);
  }

  private HandoverReport request(@Nullable String successor, Duration timeout, Progress progress)
      throws IOException, InterruptedException, LogUnavailableException {
    String id = runtime.newId().toString();
    String runner = self;
    String step = "waiting for the leader";
    boolean started = false;
    boolean ended = false;
    long contactNanos = runtime.nanoTime();
    try {
      while (true) {
        String leader = raft.status().leader();
        if (!started) {
          runner = leader != null ? leader : self;
        }
        HandoverReport report =
            runtime.join(
                send(runner, started ? Request.POLL : Request.START, id, successor, timeout));
        if (report.outcome() == Outcome.RUNNING) {
          started = true;
          step = report.text();
          contactNanos = runtime.nanoTime();
        } else if (report.outcome() != Outcome.SKIPPED) {
          ended = true;
          return report;
        } else if (runtime.nanoTime() - contactNanos >= MAX_SILENCE.toNanos()) {
          throw new LogUnavailableException(
              report.text() + ". Run ssyncdctl status to see which member is serving.");
        }
        progress.report(step);
        runtime.sleep(POLL);
      }
    } finally {
      if (!ended) {
        // If this request is lost, the run notices that the polls have stopped.
        var unused = send(runner, Request.CANCEL, id, null, Duration.ZERO);
      }
    }
  }

  /** The future never fails. The outcome SKIPPED means that the request may be repeated. */
  private CompletableFuture<HandoverReport> send(
      String member, Request request, String id, @Nullable String successor, Duration timeout) {
    if (member.equals(self)) {
      return completedFuture(handle(request, id, successor, timeout));
    }
    byte[] message =
        HandoverMessage.encode(
            MemberRequest.RUN_HANDOVER.tag(), request, id, successor, timeout.toMillis());
    return runtime
        .orTimeout(
            raft.ask(member, message).thenApply(HandoverCoordinator::decode), REQUEST_TIMEOUT)
        .exceptionally(
            error -> {
              log.debug("{} did not respond to the handover request {}.", member, request, error);
              return HandoverReport.of(Outcome.SKIPPED, member + " does not respond");
            });
  }

  /** Handles {@link MemberRequest#RUN_HANDOVER}. */
  public CompletableFuture<byte[]> answer(String from, byte[] request) {
    return completedFuture(request)
        .thenApply(HandoverMessage::new)
        .thenApply(
            in ->
                handle(
                    Request.valueOf(in.text()),
                    in.text(),
                    in.textOrNull(),
                    Duration.ofMillis(in.number())))
        .thenApply(HandoverCoordinator::encode);
  }

  private synchronized HandoverReport handle(
      Request request, String id, @Nullable String successor, Duration timeout) {
    HandoverRun run = runs.get(id);
    if (run != null) {
      return run.poll(request == Request.CANCEL);
    }
    if (request == Request.POLL || request == Request.CANCEL) {
      return HandoverReport.of(
          Outcome.FAILED,
          self
              + " restarted during the handover. Run ssyncdctl status to see which member is"
              + " serving.");
    }
    HandoverRun running =
        runs.values().stream().filter(HandoverRun::isRunning).findAny().orElse(null);
    if (request == Request.ABORT && running != null && thread != null) {
      running.markAsAborted();
      thread.interrupt();
    }
    if (running != null || trials.servingRecord().isOnTrial()) {
      return HandoverReport.of(
          Outcome.REFUSED,
          "Another drill or planned handover is running. Try again when it has ended.");
    }
    return request == Request.START
        ? start(id, successor, timeout)
        : HandoverReport.of(Outcome.PASSED, "");
  }

  private HandoverReport start(String id, @Nullable String successor, Duration timeout) {
    Facts facts = handovers.collector().collectForPlannedHandover();
    if (closed || !facts.raft().leads() || handovers.settings().witness()) {
      return HandoverReport.of(Outcome.SKIPPED, "no balancer is the leader");
    }
    HandoverRun run = new HandoverRun(runtime, handovers, trials, probes, self);
    if (runs.size() >= MAX_RUNS_KEPT) {
      runs.remove(runs.keySet().iterator().next());
    }
    runs.put(id, run);
    log.info(
        "Starting {} on request.", successor == null ? "a drill" : "a handover to " + successor);
    thread = runtime.start("ssyncd-verify-" + self, () -> run.run(successor, timeout));

    return run.poll(false);
  }

  private static byte[] encode(HandoverReport report) {
    List<@Nullable Object> fields = new ArrayList<>();
    fields.addAll(
        Arrays.asList(report.outcome(), report.text(), report.serving(), report.standbys().size()));
    for (Standby each : report.standbys()) {
      fields.addAll(
          Arrays.asList(
              each.member(),
              each.outcome(),
              each.cause(),
              each.probes(),
              each.interruption(),
              each.sessionsComplete()));
    }
    return HandoverMessage.encode(MemberRequest.RUN_HANDOVER.tag(), fields.toArray());
  }

  private static HandoverReport decode(byte[] message) {
    HandoverMessage in = new HandoverMessage(message);
    Outcome outcome = Outcome.valueOf(in.text());
    String text = in.text();
    String serving = in.textOrNull();
    List<Standby> standbys = new ArrayList<>();
    for (long left = in.number(); left > 0; left--) {
      String member = in.text();
      Outcome its = Outcome.valueOf(in.text());
      String cause = in.text();
      int probes = Math.toIntExact(in.number());
      String interruption = in.textOrNull();
      String complete = in.textOrNull();
      standbys.add(
          new Standby(
              member,
              its,
              cause,
              probes,
              interruption == null ? null : Duration.parse(interruption),
              complete == null ? null : Boolean.valueOf(complete)));
    }
    return new HandoverReport(outcome, text, serving, standbys);
  }

  /** Abandons the current run, because a member that is stopping must not take leadership back. */
  @Override
  public synchronized void close() {
    closed = true;
    if (thread != null) {
      thread.interrupt();
    }
  }
}
