package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import org.jspecify.annotations.Nullable;

/** One line of a reply on the control socket: a streamed item, an error or the final result. */
public final class ControlResponseLine extends JsonView {
  private static final String ERROR = "error";

  public ControlResponseLine(JsonNode json) {
    super(json);
  }

  public boolean hasError() {
    return json().hasNonNull(ERROR);
  }

  public String error() {
    return stringField(ERROR);
  }

  /**
   * Returns the data item that this line of a streamed reply carries, or null if this line is the
   * final result or error.
   */
  public @Nullable ObjectNode streamedItem() {
    return field("item") instanceof ObjectNode item ? item : null;
  }

  /** Returns the result, which is an empty object if the daemon sent none. */
  public ObjectNode finalResult() {
    return field("result") instanceof ObjectNode result
        ? result
        : JsonNodeFactory.instance.objectNode();
  }

  public int exitCodeOrDefault(int fallback) {
    return field("exit").asInt(fallback);
  }
}
