package io.ssyncd.daemon.control.cluster;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.HandoverResponses.DrainResponse;
import io.ssyncd.cli.response.HandoverResponses.QuitResponse;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.NodeStatus.MemberStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.UnknownFarmException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the {@code drain} request: transfers leadership, waits until another member serves, and
 * stops the daemon. Unless forced, the daemon keeps running if no member takes over in time or if
 * stopping would break the quorum.
 */
public final class DrainHandler implements ControlHandler {
  private static final Logger log = LoggerFactory.getLogger(DrainHandler.class);

  private final SyncNode node;
  private final Duration extraHandoverTime;
  private final Runnable quit;

  /**
   * @param quit starts the daemon's shutdown without blocking
   */
  public DrainHandler(SyncNode node, Duration extraHandoverTime, Runnable quit) {
    this.node = node;
    this.extraHandoverTime = extraHandoverTime;
    this.quit = quit;
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    boolean force = request.path("force").asBoolean();
    PlannedHandover handOver = new PlannedHandover(node, extraHandoverTime, request);
    Optional<String> obstacle = explainWhyUnsafeToStop(node.status());
    if (obstacle.isPresent() && !force) {
      throw new LogUnavailableException(obstacle.get());
    }
    String successor = null;
    if (obstacle.isEmpty()) {
      try {
        successor = handOver.handOverAndAwaitSuccessor(reply);
        obstacle = Optional.ofNullable(handOver.reasonSuccessorWasNotReady());
      } catch (LogUnavailableException e) {
        if (!force) {
          throw e;
        }
        obstacle = Optional.ofNullable(e.getMessage());
      }
    }
    obstacle.ifPresent(
        reason ->
            log.warn(
                "A safety check failed, but the drain continues because of --force: {}", reason));
    log.info(
        "Drain complete; the daemon is stopping. The member that took over is: {}.",
        successor == null ? "none" : successor);
    try {
      reply.sendResult(
          ExitCode.OK,
          new DrainResponse(
              QuitResponse.ofThisProcess(extraHandoverTime),
              1,
              Optional.ofNullable(successor),
              obstacle,
              handOver.wasVerified(),
              Optional.ofNullable(handOver.uncheckedNotice())));
    } finally {
      quit.run(); // Stop the daemon even if the client disconnected before the response.
    }
  }

  /** Returns the reason why stopping this member is unsafe, or empty if stopping is safe. */
  private static Optional<String> explainWhyUnsafeToStop(NodeStatus status) {
    List<MemberStatus> others =
        status.members().stream()
            .filter(member -> !member.name().equals(status.node()))
            .filter(MemberStatus::voter)
            .toList();
    if (others.stream().noneMatch(one -> one.reachable() && !one.witness())) {
      return Optional.of(
          "cannot drain, because no other balancer is reachable to take over; use --force to stop"
              + " this daemon anyway");
    }
    long left = others.stream().filter(MemberStatus::reachable).count();
    int needed = (others.size() + 1) / 2 + 1;
    boolean votes =
        status.members().stream()
            .anyMatch(member -> member.name().equals(status.node()) && member.voter());
    return votes && left < needed
        ? Optional.of(
            "stopping this member would break the quorum: "
                + left
                + " of "
                + (others.size() + 1)
                + " voters would remain, and "
                + needed
                + " are needed; use --force to stop this daemon anyway")
        : Optional.empty();
  }
}
