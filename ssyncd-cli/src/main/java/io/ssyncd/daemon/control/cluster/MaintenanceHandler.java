package io.ssyncd.daemon.control.cluster;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.HandoverResponses.MaintenanceResponse;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.io.ErrorText;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.UnknownFarmException;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/**
 * Handles the {@code maintenance} request, which turns maintenance mode on or off. Before entering
 * the mode, the member gives up leadership and waits until another member has taken over.
 */
public final class MaintenanceHandler implements ControlHandler {
  private final SyncNode node;
  private final Duration extraHandoverTime;

  public MaintenanceHandler(SyncNode node, Duration extraHandoverTime) {
    this.node = node;
    this.extraHandoverTime = extraHandoverTime;
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    String to = request.path("to").asText();
    if (!to.equals("on") && !to.equals("off")) {
      throw new IllegalArgumentException("specify on or off for maintenance mode");
    }
    boolean maintenanceOn = to.equals("on");
    String successor = null;
    String forced = null;
    boolean verified = false;
    String unchecked = null;
    if (maintenanceOn && !node.isOutOfService() && needsSuccessor(node.status())) {
      PlannedHandover handOver = new PlannedHandover(node, extraHandoverTime, request);
      try {
        requireAnotherServingBalancer(node.status());
        successor = handOver.handOverAndAwaitSuccessor(reply);
        forced = handOver.reasonSuccessorWasNotReady();
        verified = handOver.wasVerified();
        unchecked = handOver.uncheckedNotice();
      } catch (LogUnavailableException e) {
        if (!request.path("force").asBoolean()) {
          throw e;
        }
        forced = e.getMessage();
      }
    }
    saveMaintenanceMode(maintenanceOn);
    reply.sendResult(
        ExitCode.OK,
        new MaintenanceResponse(
            1,
            maintenanceOn,
            Optional.ofNullable(successor),
            Optional.ofNullable(forced),
            ActiveActiveDrill.appliesTo(node.status()),
            verified,
            Optional.ofNullable(unchecked)));
  }

  /** Without a quorum, an active-active member withdraws at once, because none could take over. */
  private static boolean needsSuccessor(NodeStatus status) {
    return !ActiveActiveDrill.appliesTo(status) || status.quorum();
  }

  private static void requireAnotherServingBalancer(NodeStatus status)
      throws LogUnavailableException {
    if (ActiveActiveDrill.appliesTo(status)
        && status.members().stream()
            .filter(member -> !member.name().equals(status.node()))
            .map(NodeStatus.MemberStatus::balancer)
            .noneMatch(balancer -> balancer != null && balancer.withdrawalReason() == null)) {
      throw new LogUnavailableException(
          "no other balancer is known to serve clients, so this one was not withdrawn. Use --force"
              + " to withdraw it anyway.");
    }
  }

  private void saveMaintenanceMode(boolean maintenanceOn) throws LogUnavailableException {
    try {
      node.takeOutOfService(maintenanceOn);
    } catch (IOException e) {
      throw new LogUnavailableException(
          "cannot save the maintenance mode setting to disk: " + ErrorText.describe(e), e);
    }
  }
}
