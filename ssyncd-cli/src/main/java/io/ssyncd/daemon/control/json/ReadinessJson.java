package io.ssyncd.daemon.control.json;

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

  static ObjectNode toJson(MemberReadiness readiness) {
    ObjectNode node = JsonNodeFactory.instance.objectNode();
    node.put("state", readiness.worstProblemState().jsonName());
    node.put("reported", readiness.reported());
    ArrayNode subjects = node.putArray("subjects");
    readiness
        .subjects()
        .forEach(
            (subject, subjectReadiness) ->
                subjects
                    .addObject()
                    .put("subject", subject)
                    .put("state", subjectReadiness.state().jsonName())
                    .put("impact", subjectReadiness.impact().jsonName())
                    .put("reason", subjectReadiness.describe())
                    .put("backlog", subjectReadiness.backlog())
                    .put("estimatedMs", subjectReadiness.estimate().toMillis())
                    .put("deliberate", subjectReadiness.deliberate()));
    return node;
  }
}
