package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/** The response to {@code purge}. */
public final class PurgeResponse extends JsonView {

  public PurgeResponse(JsonNode json) {
    super(json);
  }

  public String result() {
    return string("result");
  }

  public List<ScopeCount> scopes() {
    return listOf(field("scopes"), ScopeCount::new);
  }

  public Erasure members() {
    return new Erasure(field("members"));
  }

  /**
   * Returns the local kernel tables and maps from which the purged records could not be removed.
   */
  public List<String> stays() {
    return strings("stays");
  }

  /**
   * The names of the members, grouped by their progress in erasing the purged records from disk.
   */
  public static final class Erasure extends JsonView {

    Erasure(JsonNode json) {
      super(json);
    }

    public List<String> done() {
      return strings("done");
    }

    public List<String> pending() {
      return strings("open");
    }

    public List<String> unreachable() {
      return strings("away");
    }
  }
}
