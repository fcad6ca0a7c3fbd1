package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.NodeStatus.MemberStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.TransferCheck;
import io.ssyncd.node.UnknownFarmException;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Performs a planned leadership transfer (Ongaro's dissertation, section 3.10). Waits until the
 * target is ready, transfers leadership, and optionally waits until the new leader serves. Each
 * step is streamed to the control client.
 */
final class HandOver {
  private static final int SECONDS = 60;
  private static final int MAX_SECONDS = 3600;
  private static final Duration SAY_AGAIN = Duration.ofSeconds(1);
  private static final Duration LOOK = Duration.ofMillis(100);

  private final SyncNode node;
  private final Duration delay;
  private final int seconds;
  private final boolean force;
  private @Nullable String overruled;
  private String lastStep = "";
  private long lastStepNanos;

  /**
   * Reads the handover options from a request.
   *
   * @param delay the extra time that services such as datasets need for a handover
   * @param request may contain {@code force} and {@code timeoutSeconds}, which applies to each wait
   *     separately
   */
  HandOver(SyncNode node, Duration delay, ObjectNode request) {
    this.node = node;
    this.delay = delay;
    this.force = request.path("force").asBoolean();
    this.seconds = request.path("timeoutSeconds").asInt(SECONDS);
    if (seconds < 1 || seconds > MAX_SECONDS) {
      throw new IllegalArgumentException("the timeout must be between 1 and " + MAX_SECONDS + " s");
    }
  }

  /**
   * Returns the reason of the failed readiness check that {@code --force} overrode, or null if no
   * check failed.
   */
  @Nullable String overruled() {
    return overruled;
  }

  /**
   * Transfers leadership once the target has caught up.
   *
   * @param member the target; null for the best other member
   * @throws LogUnavailableException if the target is less ready than the leader, does not catch up
   *     in time, or does not take leadership
   */
  void transfer(@Nullable String member, Reply reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
    TransferCheck check = node.checkTransfer(member);
    while (check.verdict() != TransferCheck.Verdict.PROCEED && !force) {
      if (check.verdict() == TransferCheck.Verdict.REFUSE) {
        throw new LogUnavailableException(
            check.reason()
                + ". Leadership was not transferred. Follow the advice of ssyncdctl status on "
                + check.target()
                + ", or use --force.");
      }
      if (System.nanoTime() - deadline >= 0) {
        throw new LogUnavailableException(
            "after "
                + seconds
                + " s, "
                + check.reason()
                + ". Leadership was not transferred. Use a longer --timeout, or --force.");
      }
      report(check.reason(), reply);
      TimeUnit.MILLISECONDS.sleep(LOOK.toMillis());
      check = node.checkTransfer(member);
    }
    overruled = check.verdict() == TransferCheck.Verdict.PROCEED ? null : check.reason();
    reply.step("transferring leadership");
    Wish.transferred(node.transfer(check.target()), delay, reply);
  }

  /**
   * Sends a progress step to the client. An unchanged step is repeated every second, so that a
   * failed write reveals a disconnected client.
   */
  private void report(String step, Reply reply) throws IOException {
    if (!step.equals(lastStep) || System.nanoTime() - lastStepNanos >= SAY_AGAIN.toNanos()) {
      reply.step(step);
      lastStep = step;
      lastStepNanos = System.nanoTime();
    }
  }

  /**
   * Gives up leadership if this member is the leader, and waits until another member serves.
   *
   * @return the name of the new leader
   * @throws LogUnavailableException if no other member serves in time
   */
  String await(Reply reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    NodeStatus status = node.status();
    if (Objects.equals(status.leader(), status.node())) {
      transfer(null, reply);
    }
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
    while (true) {
      status = node.status();
      Optional<MemberStatus> leader = leader(status);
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
                + seconds
                + " s: "
                + now
                + ". This daemon keeps running.");
      }
      report(now, reply);
      TimeUnit.MILLISECONDS.sleep(LOOK.toMillis());
    }
  }

  /** Returns the leader, or empty if no leader is known or this member is the leader. */
  private static Optional<MemberStatus> leader(NodeStatus status) {
    return status.members().stream()
        .filter(member -> member.name().equals(status.leader()))
        .filter(member -> !member.name().equals(status.node()))
        .findFirst();
  }
}
