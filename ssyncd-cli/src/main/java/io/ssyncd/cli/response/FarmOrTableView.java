package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;

/**
 * A JSON object in a daemon response that refers to one Pound farm, xt_recent table or nftables
 * map.
 */
public class FarmOrTableView extends JsonView {
  private static final String SCOPE = "scope";

  public FarmOrTableView(JsonNode json) {
    super(json);
  }

  /** Returns the record kind, such as {@code http}. */
  public String recordKind() {
    return stringField("kind");
  }

  public boolean hasFarmOrTableName() {
    return json().hasNonNull(SCOPE);
  }

  public String farmOrTableName() {
    return stringField(SCOPE);
  }
}
