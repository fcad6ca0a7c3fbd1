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
   * Returns the item that this line carries, such as one session of a listing. Returns null if this
   * line holds the final result or an error.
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
