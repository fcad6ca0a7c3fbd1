package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import java.util.OptionalLong;

/**
 * The status of a source: the component that reads local changes on the responding member and adds
 * them to the Raft log. One source covers one Pound farm, all xt_recent tables or all nftables
 * maps.
 */
public final class IngestStatusView extends ScopeView {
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

  public boolean hasPoundOrKernelReachability() {
    return json().has(CONNECTED);
  }

  public boolean isPoundOrKernelReachable() {
    return field(CONNECTED).asBoolean();
  }

  public OptionalLong observedChangeCount() {
    return optionalLongField("events");
  }

  /**
   * Returns how many records were already in the local Pound or kernel when this member became the
   * leader, and were not replicated. A setting such as {@code http.adopt} decides whether a new
   * leader replicates such records.
   */
  public long recordCountNotAdoptedAtPromotion() {
    return field("notAdopted").asLong();
  }

  /**
   * Returns a status whose fields are all missing. It stands for a farm, table or map from which
   * this member reads no changes.
   */
  public static IngestStatusView placeholderForMissingStatus() {
    return new IngestStatusView(MissingNode.getInstance());
  }

  public boolean isMissingFromResponse() {
    return json().isMissingNode();
  }
}
