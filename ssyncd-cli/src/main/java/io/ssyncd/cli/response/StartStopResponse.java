package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;

/** The daemon's response to {@code ssyncdctl start} or {@code stop}. */
public final class StartStopResponse extends JsonView {

  public StartStopResponse(JsonNode json) {
    super(json);
  }

  /**
   * Returns whether replication was completely off for the requested record kind before this
   * request. For example, after {@code start http shop}, true means that no Pound farm at all was
   * being replicated before.
   */
  public boolean wasReplicationOffBeforeRequest() {
    return field("first").asBoolean();
  }
}
