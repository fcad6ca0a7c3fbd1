package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/** The response to {@code reload}. */
public final class ReloadResponse extends JsonView {

  public ReloadResponse(JsonNode json) {
    super(json);
  }

  public List<String> appliedConfigKeys() {
    return stringListField("taken");
  }

  public List<String> configKeysNeedingRestart() {
    return stringListField("restart");
  }

  public List<String> configApplyErrors() {
    return stringListField("failed");
  }

  public List<String> warnings() {
    return stringListField("warnings");
  }
}
