package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;

/** A streamed item that names the current step of a long request. */
public final class ProgressUpdate extends JsonView {

  public ProgressUpdate(JsonNode json) {
    super(json);
  }

  public String currentStepDescription() {
    return stringField("step");
  }
}
