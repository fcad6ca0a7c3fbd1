package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.node.Warning;

/** A warning of the daemon. */
public final class WarningView extends JsonView {

  public WarningView(JsonNode json) {
    super(json);
  }

  public String warningCode() {
    return stringField("code");
  }

  /**
   * Converts this view to a warning. A warning from a daemon of release 1.0.0 has only a code and a
   * text, and no structured fields.
   */
  public Warning toWarning() {
    return new Warning(warningCode(), stringField("text"), stringMapField("fields"));
  }

  /**
   * Returns the daemon's advice on how to resolve the warning, or {@code fallback} if there is
   * none, as with release 1.0.0.
   */
  public String suggestedFixOrDefault(String fallback) {
    return stringField("advice", fallback);
  }
}
