package io.ssyncd.daemon.control.cluster;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.ClusterResponseWaiter;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.NodeStatus.MemberStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.handover.HandoverReport;
import io.ssyncd.node.internal.LeadershipTransferDecision;
import io.ssyncd.node.internal.UnknownFarmException;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Performs a planned leadership transfer (Ongaro's dissertation, section 3.10). Waits until the
 * target is ready, transfers leadership, and verifies the result if the setup allows that. Each
 * step is streamed to the control client.
 */
final class PlannedHandover {
  private static final int DEFAULT_TIMEOUT_SECONDS = 60;
  private static final int MAX_SECONDS = 3600;
  private static final Duration PROGRESS_REPEAT_INTERVAL = Duration.ofSeconds(1);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

  private final SyncNode node;
  private final Duration extraHandoverTime;
  private final int timeoutSeconds;
  private final boolean force;
  private @Nullable String overriddenReason;
  private boolean verified;
  private @Nullable String unchecked;
  private String lastStep = "";
  private long lastStepNanos;

  /**
   * @param extraHandoverTime the extra time that services such as datasets need for a handover
   * @param request may contain {@code force} and {@code timeoutSeconds}; each phase of the handover
   *     gets the full timeout
   */
  PlannedHandover(SyncNode node, Duration extraHandoverTime, ObjectNode request) {
    this.node = node;
    this.extraHandoverTime = extraHandoverTime;
    this.force = request.path("force").asBoolean();
    this.timeoutSeconds = timeoutSecondsOf(request);
  }

  static int timeoutSecondsOf(ObjectNode request) {
    int seconds = request.path("timeoutSeconds").asInt(DEFAULT_TIMEOUT_SECONDS);
    if (seconds < 1 || seconds > MAX_SECONDS) {
      throw new IllegalArgumentException("the timeout must be between 1 and " + MAX_SECONDS + " s");
    }
    return seconds;
  }

  /** Returns whether leadership was transferred, and the successor was seen to serve the VIP. */
  boolean wasVerified() {
    return verified;
  }

  /** Returns the notice that the successor took the VIP but no probe counted, or null. */
  @Nullable String uncheckedNotice() {
    return unchecked;
  }

  /**
   * @throws LogUnavailableException if a verified handover or a drill is running, unless forced
   */
  void requireIdleUnlessForced() throws LogUnavailableException {
    if (!force) {
      node.verifiedHandovers().requireIdle();
    }
  }

  /**
   * Handles a switch to this member while it leads. If a failed handover has marked it, it is
   * verified in place. A forced switch instead keeps a running drill from taking leadership away.
   */
  void keepLeadership(NodeStatus status, ControlResponse reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    if (force) {
      node.verifiedHandovers().abort();
    } else if (status.members().stream()
        .filter(member -> member.name().equals(status.node()))
        .map(MemberStatus::readiness)
        .anyMatch(own -> own != null && own.readinessFor(MemberReadiness.HANDOVER).isProblem())) {
      transferLeadership(status.node(), /* retry= */ true, reply);
    }
  }

  /** Returns why the transfer would have been refused without {@code --force}, or null. */
  @Nullable String reasonSuccessorWasNotReady() {
    return overriddenReason;
  }

  /**
   * Waits until the target member has caught up, then transfers leadership to that member.
   *
   * @param member the name of the target member, or null to choose the most suitable one
   * @param retry whether to accept a target to which the last handover failed
   * @throws LogUnavailableException if the target is less ready to serve clients than the current
   *     leader, does not catch up in time, does not become leader, or fails the verification
   */
  void transferLeadership(@Nullable String member, boolean retry, ControlResponse reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(timeoutSeconds);
    LeadershipTransferDecision check = check(member, retry);
    while (check.verdict() != LeadershipTransferDecision.Verdict.PROCEED && !force) {
      if (check.verdict() == LeadershipTransferDecision.Verdict.REFUSE) {
        throw new LogUnavailableException(
            check.reason()
                + ". Leadership was not transferred. Follow the advice of ssyncdctl status on "
                + check.target()
                + ", or use --force.");
      }
      if (System.nanoTime() - deadline >= 0) {
        throw new LogUnavailableException(
            "after "
                + timeoutSeconds
                + " s, "
                + check.reason()
                + ". Leadership was not transferred. Use a longer --timeout, or --force.");
      }
      reportProgress(check.reason(), reply);
      TimeUnit.MILLISECONDS.sleep(POLL_INTERVAL.toMillis());
      check = check(member, retry);
    }
    overriddenReason =
        check.verdict() == LeadershipTransferDecision.Verdict.PROCEED ? null : check.reason();
    if (force && node.verifiedHandovers().abort() && overriddenReason == null) {
      overriddenReason = "a drill or planned handover was running";
    }
    reply.sendProgress("transferring leadership");
    if (!force && check.target() != null) {
      HandoverReport report =
          node.verifiedHandovers().handOver(check.target(), reply::sendProgress);
      verified = report.outcome() == HandoverReport.Outcome.PASSED;
      unchecked = report.outcome() == HandoverReport.Outcome.UNCHECKED ? report.text() : null;
      if (verified || unchecked != null) {
        return;
      }
      if (report.outcome() != HandoverReport.Outcome.UNVERIFIABLE) {
        throw new LogUnavailableException(report.text());
      }
    }
    ClusterResponseWaiter.awaitLeadershipTransfer(
        node.transfer(check.target()), extraHandoverTime, reply);
  }

  /** A forced handover is not verified, so it cannot be a retry. */
  private LeadershipTransferDecision check(@Nullable String member, boolean retry) {
    return retry && !force
        ? node.verifiedHandovers().checkRetry(member)
        : node.checkLeadershipTransfer(member);
  }

  /**
   * Sends the handover's current step to the client. An unchanged step is sent again every second,
   * because a failed write is how the daemon notices that the client has disconnected.
   */
  private void reportProgress(String step, ControlResponse reply) throws IOException {
    if (!step.equals(lastStep)
        || System.nanoTime() - lastStepNanos >= PROGRESS_REPEAT_INTERVAL.toNanos()) {
      reply.sendProgress(step);
      lastStep = step;
      lastStepNanos = System.nanoTime();
    }
  }

  /**
   * Gives up leadership if this member is the leader. Then waits until another member is the leader
   * and serves clients.
   *
   * @return the name of the new leader
   * @throws LogUnavailableException if no other member takes over in time
   */
  String handOverAndAwaitSuccessor(ControlResponse reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    requireIdleUnlessForced();
    NodeStatus status = node.status();
    if (Objects.equals(status.leader(), status.node())) {
      transferLeadership(null, /* retry= */ false, reply);
    }
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(timeoutSeconds);
    while (true) {
      status = node.status();
      Optional<MemberStatus> leader = findLeaderOtherThanSelf(status);
      if (leader.isPresent() && leader.get().state() == NodeState.INGESTING) {
        return leader.get().name();
      }
      String now =
          leader
              .map(
                  one ->
                      one.name()
                          + " is the leader, but has not finished taking over and is still in state"
                          + " "
                          + one.state())
              .orElse(
                  Objects.equals(status.leader(), status.node())
                      ? "leadership returned to this member, because it still receives the client"
                          + " traffic; move the VIP first"
                      : "no leader has been elected");
      if (System.nanoTime() - deadline >= 0) {
        throw new LogUnavailableException(
            "no other member took over within "
                + timeoutSeconds
                + " s: "
                + now
                + ". This daemon keeps running.");
      }
      reportProgress(now, reply);
      TimeUnit.MILLISECONDS.sleep(POLL_INTERVAL.toMillis());
    }
  }

  /** Returns the leader, or empty if no leader is known or this member is the leader. */
  private static Optional<MemberStatus> findLeaderOtherThanSelf(NodeStatus status) {
    return status.members().stream()
        .filter(member -> member.name().equals(status.leader()))
        .filter(member -> !member.name().equals(status.node()))
        .findFirst();
  }
}
