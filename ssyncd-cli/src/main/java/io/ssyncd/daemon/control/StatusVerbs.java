package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import java.io.IOException;
import java.util.Map;
import java.util.function.Supplier;

/** {@code status}, {@code mode} and {@code members}: where this node stands. */
final class StatusVerbs {
  private final SyncNode node;
  private final Map<String, Supplier<JsonNode>> more;

  /**
   * @param more what else stands in the status, by field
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
      // Only the text of status asks for these, so they are not part of the JSON contract.
      Overview.addDetails(document, node.memberDetails());
    }
    more.forEach((field, part) -> document.set(field, part.get()));
    reply.result(StatusJson.exit(status), document);
  }

  private void mode(Reply reply) throws IOException {
    NodeStatus status = node.status();
    // A witness that was elected hands leadership on; it is nobody's master meanwhile.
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
