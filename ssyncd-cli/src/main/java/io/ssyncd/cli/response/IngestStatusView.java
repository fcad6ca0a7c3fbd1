package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import java.util.OptionalLong;

/**
 * The status of ingest on the responding member. Ingest reads changes from the local Pound or
 * kernel and adds them to the Raft log. One status covers one Pound farm, all xt_recent tables or
 * all nftables maps.
 */
public final class IngestStatusView extends FarmOrTableView {
  private static final String CONNECTED = "connected";

  public IngestStatusView(JsonNode json) {
    super(json);
  }

  public boolean isReplicationEnabled() {
    return field("started").asBoolean();
  }

  public boolean isReplicatingLocalChanges() {
    return field("ingesting").asBoolean();
  }

  public boolean hasConnectionStatus() {
    return json().has(CONNECTED);
  }

  public boolean isPoundOrKernelReachable() {
    return field(CONNECTED).asBoolean();
  }

  public OptionalLong observedChangeCount() {
    return optionalLongField("events");
  }

  /**
   * Returns how many records this member found in its Pound or kernel when it became the leader,
   * but did not add to the replicated state. A setting such as {@code http.adopt} decides whether a
   * new leader adds such records.
   */
  public long countOfLocalRecordsIgnoredAtPromotion() {
    return field("notAdopted").asLong();
  }

  /**
   * Returns a placeholder whose fields are all missing. Use it when this member reports no ingest
   * status for a farm, table or map.
   */
  public static IngestStatusView placeholderForMissingStatus() {
    return new IngestStatusView(MissingNode.getInstance());
  }

  public boolean isMissingFromResponse() {
    return json().isMissingNode();
  }

  /** Returns one of the record kind's own metrics, or 0 if it has none of that name. */
  public long figure(String name) {
    return field("figures").path(name).asLong();
  }
}
