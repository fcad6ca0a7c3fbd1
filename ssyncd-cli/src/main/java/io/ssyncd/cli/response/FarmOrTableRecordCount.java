package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;

/** The number of records in one farm, table or map. */
public final class FarmOrTableRecordCount extends FarmOrTableView {

  public FarmOrTableRecordCount(JsonNode json) {
    super(json);
  }

  public long recordCount() {
    return field("records").asLong();
  }
}
