package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;

/** The daemon's response to {@code ssyncdctl start} or {@code stop}. */
public final class StartStopResponse extends JsonView {

  public StartStopResponse(JsonNode json) {
    super(json);
  }

  /**
   * Returns true if nothing of the requested record kind was being replicated when the request
   * arrived. For the kind http, this means that no Pound farm was being replicated.
   */
  public boolean wasReplicationOffBeforeRequest() {
    return field("first").asBoolean();
  }
}
