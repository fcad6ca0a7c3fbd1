package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import java.util.OptionalLong;

/** The ingest of one farm, or of the tables or maps of one kind, on the responding member. */
public final class SourceView extends ScopeView {
  private static final String CONNECTED = "connected";

  public SourceView(JsonNode json) {
    super(json);
  }

  public boolean started() {
    return field("started").asBoolean();
  }

  public boolean ingesting() {
    return field("ingesting").asBoolean();
  }

  public boolean hasConnected() {
    return json().has(CONNECTED);
  }

  public boolean connected() {
    return field(CONNECTED).asBoolean();
  }

  public OptionalLong events() {
    return optionalLong("events");
  }

  /** Returns how many sessions predate the promotion and are not replicated. */
  public long notAdopted() {
    return field("notAdopted").asLong();
  }

  /** Returns a placeholder for a farm, table or map that this member does not ingest. */
  public static SourceView absent() {
    return new SourceView(MissingNode.getInstance());
  }

  public boolean isAbsent() {
    return json().isMissingNode();
  }
}
