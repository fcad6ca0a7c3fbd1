package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;

/** The response to {@code show mode}. */
public final class ShowModeResponse extends JsonView {

  public ShowModeResponse(JsonNode json) {
    super(json);
  }

  /** Returns {@code master} or {@code backup}. */
  public String masterOrBackupMode() {
    return stringField("mode");
  }
}
