package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;

/** The response to {@code start} or {@code stop}. */
public final class StartStopResponse extends JsonView {

  public StartStopResponse(JsonNode json) {
    super(json);
  }

  /** Returns whether no replication of this kind was running before the request. */
  public boolean first() {
    return field("first").asBoolean();
  }
}
