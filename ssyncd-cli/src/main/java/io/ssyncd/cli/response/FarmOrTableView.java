package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;

/**
 * A JSON object in a daemon response that refers to one Pound farm, xt_recent table or nftables
 * map.
 */
public class FarmOrTableView extends JsonView implements FarmOrTable {
  private static final String SCOPE = "scope";

  public FarmOrTableView(JsonNode json) {
    super(json);
  }

  @Override
  public String kind() {
    return stringField("kind");
  }

  public boolean hasFarmOrTableName() {
    return json().hasNonNull(SCOPE);
  }

  @Override
  public String scope() {
    return stringField(SCOPE);
  }
}
