package io.ssyncd.daemon.control.status;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.daemon.control.json.FailoversJson;
import io.ssyncd.daemon.control.json.StandbySyncJson;
import io.ssyncd.daemon.control.json.StatusJson;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import java.io.IOException;
import java.util.Map;
import java.util.function.Supplier;

/** Handles the control commands {@code status}, {@code mode} and {@code members}. */
public final class StatusHandlers {
  private final SyncNode node;
  private final Map<String, Supplier<JsonNode>> extraFields;

  /**
   * @param extraFields suppliers of additional fields of the status document, by field name
   */
  public StatusHandlers(SyncNode node, Map<String, Supplier<JsonNode>> extraFields) {
    this.node = node;
    this.extraFields = extraFields;
  }

  public Map<String, ControlHandler> handlersByName() {
    return Map.of(
        "status", this::handleStatus,
        "mode", (request, reply) -> replyWithLegacyRoleName(reply),
        "members", (request, reply) -> handleMembers(reply));
  }

  private void handleStatus(ObjectNode request, ControlResponse reply)
      throws IOException, NotPermittedException {
    NodeStatus status = node.status();
    ObjectNode document = StatusJson.toJson(status);
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    document.put("digest", redactor.createDigestRedactor(node.table()).apply(status.digest()));
    document.put("cluster", node.cluster());
    document.put("clusterIdentity", node.clusterIdentity().orElse(null));
    document.set("materialise", StandbySyncJson.toJson(node.followed()));
    document.set("failovers", FailoversJson.toJson(node.leaderChanges()));
    if (request.path("details").asBoolean()) {
      // Add details such as each member's release and uptime only if the request asks for them.
      // Only the text output of "ssyncdctl status" uses these details; they are not part of the
      // stable JSON format.
      StatusPageData.addMemberDetails(document, node.memberDetails());
    }
    extraFields.forEach((field, part) -> document.set(field, part.get()));
    reply.sendResult(StatusJson.exitCode(status), document);
  }

  private void replyWithLegacyRoleName(ControlResponse reply) throws IOException {
    NodeStatus status = node.status();
    // Report "master" only for a leader that is not a witness. A witness only votes and serves no
    // clients. If it wins an election, it hands leadership over to a balancer.
    boolean master =
        status.role().equals("leader")
            && status.members().stream()
                .noneMatch(member -> member.name().equals(status.node()) && member.witness());
    reply.sendResult(
        ExitCode.OK,
        JsonNodeFactory.instance.objectNode().put("mode", master ? "master" : "backup"));
  }

  private void handleMembers(ControlResponse reply) throws IOException {
    reply.sendResult(ExitCode.OK, StatusJson.memberListJson(node.status()));
  }
}
