package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/** A record count in the responses to {@code count} and {@code import}. */
public final class RecordCountView extends FarmOrTableView {
  private static final String SERVICES = "services";

  public RecordCountView(JsonNode json) {
    super(json);
  }

  public long recordCount() {
    return field("count").asLong();
  }

  public boolean hasCountsPerService() {
    return json().has(SERVICES);
  }

  public List<RecordCountView> countsPerService() {
    return mapArrayElements(field(SERVICES), RecordCountView::new);
  }
}
