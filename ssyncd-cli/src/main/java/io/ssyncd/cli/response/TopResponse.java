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

  public String time() {
    return timestamp("at");
  }

  public long totalRecordChanges() {
    return field("changes").asLong();
  }

  public List<SourceView> feeds() {
    return listOf(field("feeds"), SourceView::new);
  }

  public List<ScopeCount> recordCountsByScope() {
    return listOf(field("scopes"), ScopeCount::new);
  }

  public List<BackendCount> backends() {
    return listOf(field("backends"), BackendCount::new);
  }

  /** Returns how many backends the daemon omitted from the response. */
  public long omittedBackendCount() {
    return field("moreBackends").asLong();
  }

  public List<LeaderChange> failovers() {
    return listOf(field("failovers"), LeaderChange::new);
  }

  /** The number of records that point to one backend or packet mark. */
  public static final class BackendCount extends RecordView {

    BackendCount(JsonNode json) {
      super(json);
    }

    public long sessionCount() {
      return field("sessions").asLong();
    }
  }

  /** A past change of the leader. */
  public static final class LeaderChange extends JsonView {
    private static final String FROM = "from";
    private static final String INGESTING_MS = "ingestingMs";

    LeaderChange(JsonNode json) {
      super(json);
    }

    public String time() {
      return timestamp("at");
    }

    public boolean hasPreviousLeader() {
      return json().hasNonNull(FROM);
    }

    public String previousLeader() {
      return string(FROM);
    }

    public String newLeader() {
      return string("to");
    }

    public long leaderlessMs() {
      return field("leaderlessMs").asLong();
    }

    public boolean hasReplicationStartDelay() {
      return json().hasNonNull(INGESTING_MS);
    }

    /** Returns how many milliseconds the new leader took to begin replicating its local changes. */
    public long replicationStartDelayMs() {
      return field(INGESTING_MS).asLong();
    }
  }
}
