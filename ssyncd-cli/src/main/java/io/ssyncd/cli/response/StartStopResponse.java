package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;

/** The daemon's response to {@code ssyncdctl start} or {@code stop}. */
public final class StartStopResponse extends JsonView {

  public StartStopResponse(JsonNode json) {
    super(json);
  }

  /** Returns whether no replication of the requested record kind was running before the request. */
  public boolean wasReplicationStoppedBeforeRequest() {
    return field("first").asBoolean();
  }
}
