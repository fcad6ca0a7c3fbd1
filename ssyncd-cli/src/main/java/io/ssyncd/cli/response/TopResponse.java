package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/**
 * One sample of the statistics that {@code ssyncdctl top} displays. The counters are totals since
 * the daemon started.
 */
public final class TopResponse extends ClusterView {

  public TopResponse(JsonNode json) {
    super(json);
  }

  public String sampledAt() {
    return timestampField("at");
  }

  public long recordChangesSinceDaemonStart() {
    return field("changes").asLong();
  }

  public List<IngestStatusView> ingestStatuses() {
    return mapArrayElements(field("feeds"), IngestStatusView::new);
  }

  public List<FarmOrTableRecordCount> recordCountsPerFarmOrTable() {
    return mapArrayElements(field("scopes"), FarmOrTableRecordCount::new);
  }

  public List<RecordCountPerBackend> recordCountsPerBackend() {
    return mapArrayElements(field("backends"), RecordCountPerBackend::new);
  }

  public long omittedBackendCount() {
    return field("moreBackends").asLong();
  }

  public List<LeaderChangeView> leaderChanges() {
    return mapArrayElements(field("failovers"), LeaderChangeView::new);
  }

  /**
   * The number of sessions that are assigned to one Pound backend, or of nftables map elements that
   * have one packet mark.
   */
  public static final class RecordCountPerBackend extends RecordView {

    RecordCountPerBackend(JsonNode json) {
      super(json);
    }

    public long sessionCount() {
      return field("sessions").asLong();
    }
  }

  public static final class LeaderChangeView extends JsonView {
    private static final String FROM = "from";
    private static final String INGESTING_MS = "ingestingMs";

    LeaderChangeView(JsonNode json) {
      super(json);
    }

    public String changedAt() {
      return timestampField("at");
    }

    public boolean hasPreviousLeader() {
      return json().hasNonNull(FROM);
    }

    public String previousLeader() {
      return stringField(FROM);
    }

    public String newLeader() {
      return stringField("to");
    }

    public long millisWithoutLeader() {
      return field("leaderlessMs").asLong();
    }

    public boolean isIngestStartDelayKnown() {
      return json().hasNonNull(INGESTING_MS);
    }

    /**
     * Returns the milliseconds from when the responding member learned of the leader change until
     * the new leader began to replicate local changes, such as new Pound sessions.
     */
    public long ingestStartDelayMillis() {
      return field(INGESTING_MS).asLong();
    }
  }
}
