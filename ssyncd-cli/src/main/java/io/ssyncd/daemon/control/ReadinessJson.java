package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.node.MemberReadiness;

/**
 * Converts a member's failover readiness to JSON for {@code ssyncdctl status}. The format is
 * described in docs/reference/json.md.
 */
final class ReadinessJson {

  private ReadinessJson() {}

  static ObjectNode of(MemberReadiness readiness) {
    ObjectNode node = JsonNodeFactory.instance.objectNode();
    node.put("state", readiness.state().word());
    node.put("reported", readiness.reported());
    ArrayNode subjects = node.putArray("subjects");
    readiness
        .subjects()
        .forEach(
            (subject, its) ->
                subjects
                    .addObject()
                    .put("subject", subject)
                    .put("state", its.state().word())
                    .put("impact", its.impact().word())
                    .put("reason", its.describe())
                    .put("backlog", its.backlog())
                    .put("estimatedMs", its.estimate().toMillis())
                    .put("deliberate", its.deliberate()));
    return node;
  }
}
