package io.ssyncd.node.leader;

import static java.util.concurrent.CompletableFuture.completedFuture;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.base.ServingRecord;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.policy.Facts;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.vip.FloatingIp.Move;
import io.ssyncd.node.vip.LocalVipMonitor;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The requests with which the verifying member observes the two members of a handover, and tells
 * them the result. Status messages would be too slow, because clients may be waiting. Thread-safe;
 * never blocks.
 *
 * @param onReadinessChanged may be called on any thread
 */
record HandoverTrials(
    MemberRuntime runtime,
    NodeConfig config,
    ReplicatedLog raft,
    ClusterMemberView members,
    LocalVipMonitor vipMonitor,
    FactCollector collector,
    ServingRecord servingRecord,
    Runnable onReadinessChanged) {

  private static final Logger log = LoggerFactory.getLogger(HandoverTrials.class);

  /** Members exchange the names of these constants. See {@link ServingRecord} for their effect. */
  enum Step {
    BEGIN,
    OBSERVE,
    PASS,
    FAIL,
    END
  }

  /**
   * A member's response to any step.
   *
   * @param verifiable whether it draws the VIP as the leader, and can tell that it holds it
   * @param missing describes the records that it lacks as the leader; empty if none
   */
  record Observation(
      boolean verifiable, boolean holdsVip, boolean promoted, String missing, Move move) {}

  /** Handles {@link MemberRequest#TRY_SUCCESSOR}. */
  public CompletableFuture<byte[]> answer(String from, byte[] request) {
    return completedFuture(request)
        .thenApply(HandoverMessage::new)
        .thenCompose(in -> apply(from, Step.valueOf(in.text()), in.text()))
        .thenApply(its -> encode(request[0], its));
  }

  private static byte[] encode(byte tag, Observation its) {
    List<Object> fields =
        new ArrayList<>(List.of(its.verifiable(), its.holdsVip(), its.promoted(), its.missing()));
    Move move = its.move();
    if (!move.equals(Move.NONE)) {
      fields.addAll(List.of(move.limitMs(), move.pending(), move.failure()));
    }
    return HandoverMessage.encode(tag, fields.toArray());
  }

  /** Applies a step on a member, which may be this one. */
  CompletableFuture<Observation> send(String member, Step step, String cause) {
    if (member.equals(config.name())) {
      return apply(member, step, cause);
    }
    return raft.ask(member, HandoverMessage.encode(MemberRequest.TRY_SUCCESSOR.tag(), step, cause))
        .thenApply(HandoverMessage::new)
        .thenApply(in -> new Observation(in.flag(), in.flag(), in.flag(), in.text(), readMove(in)));
  }

  /** Only a member with a script for a floating IP sends these fields. */
  private static Move readMove(HandoverMessage in) {
    return in.hasMore() ? new Move(in.number(), in.flag(), in.text()) : Move.NONE;
  }

  private CompletableFuture<Observation> apply(String verifier, Step step, String cause) {
    switch (step) {
      case BEGIN -> {
        if (!servingRecord.beginTrial(verifier)) {
          return CompletableFuture.failedFuture(
              new IllegalStateException("another handover to it is running"));
        }
      }
      case OBSERVE -> servingRecord.renewTrial(verifier);
      case PASS -> servingRecord.onHandoverPassed(runtime.currentTimeMillis());
      case FAIL -> {
        log.warn("The handover to this member failed, as seen by {}: {}.", verifier, cause);
        servingRecord.onHandoverFailed(cause);
      }
      case END -> servingRecord.endTrial(verifier);
    }
    if (step != Step.OBSERVE) {
      onReadinessChanged.run();
    }
    return vipMonitor.locateVipNow().thenApply(polled -> observe());
  }

  private Observation observe() {
    Facts.Local local = collector.localFacts();
    return new Observation(
        config.promotion().verifiesHandovers(),
        vipMonitor.vipWatch().holdsVip() && !vipMonitor.isKeepalivedUnexpectedlyStopped(),
        local.promoted(),
        describeMissingRecords(local),
        vipMonitor.floatingIp().move());
  }

  private static String describeMissingRecords(Facts.Local local) {
    if (!local.promoted()) {
      return "its promotion has not finished";
    }
    if (local.refusedRecords() != null) {
      return local.refusedRecords();
    }
    return local.readiness().resourcesWithProblems().entrySet().stream()
        .filter(problem -> problem.getValue().impact() == Readiness.Impact.STATE_LOST)
        .map(problem -> problem.getKey() + ": " + problem.getValue().describe())
        .findFirst()
        .orElse("");
  }
}
