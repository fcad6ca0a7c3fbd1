package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.node.Warning;

/** A warning of the daemon. */
public final class WarningView extends JsonView {

  public WarningView(JsonNode json) {
    super(json);
  }

  public String code() {
    return string("code");
  }

  /** Returns the warning. A warning from a 1.0.0 daemon has no fields. */
  public Warning toWarning() {
    return new Warning(code(), string("text"), stringMap("fields"));
  }

  /** Returns the daemon's advice, or {@code fallback} because a 1.0.0 daemon sends none. */
  public String adviceOr(String fallback) {
    return string("advice", fallback);
  }
}
