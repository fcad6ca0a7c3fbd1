package io.ssyncd.daemon.control.cluster;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.ClusterResponseWaiter;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.UntrustedText;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.net.HostPort;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.internal.UnknownFarmException;
import java.io.IOException;
import java.util.Map;

/**
 * Handles the {@code member-add} and {@code member-remove} requests, which change the cluster
 * membership.
 */
public final class MembershipHandlers {
  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  private final SyncNode node;

  public MembershipHandlers(SyncNode node) {
    this.node = node;
  }

  public Map<String, ControlHandler> handlersByCommand() {
    return Map.of("member-add", this::handleMemberAdd, "member-remove", this::handleMemberRemove);
  }

  private void handleMemberAdd(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    String address = request.path("address").asText();
    HostPort at =
        HostPort.parse(address, 1)
            .orElseThrow(
                () ->
                    new IllegalArgumentException(
                        "the address "
                            + HostPort.EXPECTED
                            + ", not "
                            + UntrustedText.quote(address)));
    ClusterResponseWaiter.awaitClusterResponse(
        node.addMember(
            request.path("name").asText(),
            new LogConfig.MemberAddress(
                at.host(), at.port(), request.path("witness").asBoolean())));
    reply.sendResult(ExitCode.OK, JSON.objectNode());
  }

  private void handleMemberRemove(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    ClusterResponseWaiter.awaitClusterResponse(
        node.removeMember(request.path("name").asText(), request.path("force").asBoolean()));
    reply.sendResult(ExitCode.OK, JSON.objectNode());
  }
}
