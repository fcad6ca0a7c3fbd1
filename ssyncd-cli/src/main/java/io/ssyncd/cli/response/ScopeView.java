package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;

/** An object that refers to one farm, table or map. */
public class ScopeView extends JsonView {
  private static final String SCOPE = "scope";

  public ScopeView(JsonNode json) {
    super(json);
  }

  /** Returns the record kind, such as {@code http}. */
  public String kind() {
    return string("kind");
  }

  public boolean hasScope() {
    return json().hasNonNull(SCOPE);
  }

  /** Returns the name of the farm, table or map. */
  public String scope() {
    return string(SCOPE);
  }
}
