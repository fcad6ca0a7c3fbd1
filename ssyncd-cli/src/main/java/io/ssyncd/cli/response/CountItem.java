package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/** A record count in the responses to {@code count} and {@code import}. */
public final class CountItem extends ScopeView {
  private static final String SERVICES = "services";

  public CountItem(JsonNode json) {
    super(json);
  }

  public long count() {
    return field("count").asLong();
  }

  public boolean hasCountsPerService() {
    return json().has(SERVICES);
  }

  /** Returns one session count for each Pound service of the farm. */
  public List<CountItem> countsPerService() {
    return mapArrayElements(field(SERVICES), CountItem::new);
  }
}
