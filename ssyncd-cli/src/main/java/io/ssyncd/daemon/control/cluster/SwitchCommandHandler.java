package io.ssyncd.daemon.control.cluster;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.HandoverResponses.SwitchResponse;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.UnknownFarmException;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/** Handles {@code switch}, which transfers leadership to this member or away from this member. */
public final class SwitchCommandHandler implements ControlHandler {
  private final SyncNode node;
  private final Duration extraHandoverTime;

  public SwitchCommandHandler(SyncNode node, Duration extraHandoverTime) {
    this.node = node;
    this.extraHandoverTime = extraHandoverTime;
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    PlannedHandover handOver = new PlannedHandover(node, extraHandoverTime, request);
    handOver.requireIdleUnlessForced();
    NodeStatus status = node.status();
    boolean isLeader = status.role().equals("leader");
    String to = request.path("to").asText();
    switch (to) {
      case "master" -> {
        if (isLeader) {
          handOver.keepLeadership(status, reply);
        } else {
          handOver.transferLeadership(status.node(), /* retry= */ true, reply);
        }
      }
      case "backup" -> {
        if (isLeader) {
          handOver.transferLeadership(null, /* retry= */ true, reply);
        }
      }
      default ->
          throw new IllegalArgumentException("specify the role to switch to: master or backup");
    }
    reply.sendResult(
        ExitCode.OK,
        new SwitchResponse(
            Optional.ofNullable(handOver.reasonSuccessorWasNotReady()),
            handOver.wasVerified(),
            Optional.ofNullable(handOver.uncheckedNotice())));
  }
}
