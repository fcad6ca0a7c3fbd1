package io.ssyncd.daemon.control.api;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import io.ssyncd.node.warning.ClientDataRedactor;
import java.util.Map;
import java.util.Set;

/** Removes {@linkplain ClientDataRedactor private text} from the messages in a response. */
public final class PrivateText {
  /**
   * The fields that hold records, file names or file contents instead of messages. Their handlers
   * decide who sees them, and they must stay intact if they happen to contain the marker.
   */
  private static final Set<String> DATA_FIELDS =
      Set.of("key", "value", "configured", "path", "lines");

  private PrivateText() {}

  /** Returns a copy without private text. */
  public static ObjectNode strip(ObjectNode response) {
    ObjectNode copy = response.objectNode();
    for (Map.Entry<String, JsonNode> field : response.properties()) {
      JsonNode value = field.getValue();
      copy.set(field.getKey(), DATA_FIELDS.contains(field.getKey()) ? value : stripValue(value));
    }
    return copy;
  }

  private static JsonNode stripValue(JsonNode value) {
    if (value instanceof ObjectNode object) {
      return strip(object);
    }
    if (value instanceof ArrayNode array) {
      ArrayNode copy = array.arrayNode();
      array.forEach(element -> copy.add(stripValue(element)));
      return copy;
    }
    return value.isTextual()
        ? TextNode.valueOf(ClientDataRedactor.stripPrivateText(value.textValue()))
        : value;
  }
}
