package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Map;

/** The daemon's response to {@code ssyncdctl clear}. */
public final class ClearResponse extends JsonView {

  public ClearResponse(JsonNode json) {
    super(json);
  }

  public Map<String, Long> removedRecordCounts() {
    return toCountsByFieldName(field("emptied"));
  }
}
