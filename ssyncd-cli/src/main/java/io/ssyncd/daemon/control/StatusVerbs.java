package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import java.io.IOException;
import java.util.Map;
import java.util.function.Supplier;

/** Handles the control commands {@code status}, {@code mode} and {@code members}. */
final class StatusVerbs {
  private final SyncNode node;
  private final Map<String, Supplier<JsonNode>> more;

  /**
   * @param more suppliers of additional fields of the status document, by field name
   */
  StatusVerbs(SyncNode node, Map<String, Supplier<JsonNode>> more) {
    this.node = node;
    this.more = more;
  }

  Map<String, Verb> all() {
    return Map.of(
        "status", this::status,
        "mode", (request, reply) -> mode(reply),
        "members", (request, reply) -> members(reply));
  }

  private void status(ObjectNode request, Reply reply) throws IOException, NotPermittedException {
    NodeStatus status = node.status();
    ObjectNode document = StatusJson.of(status);
    Masked masked = Masked.on(node, request, reply);
    document.put("digest", masked.digests(node.table()).apply(status.digest()));
    document.put("cluster", node.cluster());
    document.set("materialise", FollowedJson.of(node.followed()));
    document.set("failovers", FailoversJson.of(node.leaderChanges()));
    if (request.path("details").asBoolean()) {
      // Only the text output of the status command requests member details, so they are not part of
      // the stable JSON format.
      Overview.addDetails(document, node.memberDetails());
    }
    more.forEach((field, part) -> document.set(field, part.get()));
    reply.result(StatusJson.exit(status), document);
  }

  private void mode(Reply reply) throws IOException {
    NodeStatus status = node.status();
    // An elected witness only transfers leadership to a balancer, so a witness never reports itself
    // as master.
    boolean master =
        status.role().equals("leader")
            && status.members().stream()
                .noneMatch(member -> member.name().equals(status.node()) && member.witness());
    reply.result(
        Exit.OK, JsonNodeFactory.instance.objectNode().put("mode", master ? "master" : "backup"));
  }

  private void members(Reply reply) throws IOException {
    reply.result(Exit.OK, StatusJson.members(node.status()));
  }
}
