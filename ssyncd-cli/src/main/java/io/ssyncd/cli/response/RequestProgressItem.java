package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;

/** A streamed item that names the current step of a long request. */
public final class RequestProgressItem extends JsonView {

  public RequestProgressItem(JsonNode json) {
    super(json);
  }

  public String currentStepDescription() {
    return stringField("step");
  }
}
