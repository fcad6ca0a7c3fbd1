package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Map;

/** The result of {@code support}, which the command builds without the daemon. */
public final class SupportResult extends JsonView {

  public SupportResult(JsonNode json) {
    super(json);
  }

  public String file() {
    return string("file");
  }

  /** Returns the reason for each part that could not be collected. */
  public Map<String, String> missing() {
    return stringMap("missing");
  }
}
