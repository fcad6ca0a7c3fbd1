package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.ssyncd.cli.response.DataStatusResponse.DatasetView;
import io.ssyncd.cli.response.DirectoryStatusResponse.DirectorySummary;
import io.ssyncd.cli.response.FilesStatusResponse.FileSetSummary;
import io.ssyncd.cli.response.WriteResponse.WriteReportView;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The response to {@code status}. */
public final class StatusResponse extends ClusterView {
  private static final String SINKS = "sinks";

  public StatusResponse(JsonNode json) {
    super(json);
  }

  /** Returns the random identity of the cluster's history, if it has one yet. */
  public Optional<String> clusterIdentity() {
    return Optional.ofNullable(field("clusterIdentity").textValue());
  }

  /** Returns the deciding rule and its reason. Daemons before 1.2.0 do not report them. */
  public Optional<String> leadershipRule() {
    JsonNode leadership = field("leadership");
    return Optional.ofNullable(leadership.path("rule").textValue())
        .map(rule -> rule + ": " + leadership.path("why").asText());
  }

  public String raftRole() {
    return stringField("role");
  }

  public String lastStateChangeTime() {
    return timestampField("stateSince");
  }

  public long leaderEpoch() {
    return field("epoch").asLong();
  }

  public long commitIndex() {
    return field("commitIndex").asLong();
  }

  public boolean areAllMembersInSync() {
    return field("inSync").asBoolean();
  }

  public KeepalivedStatus keepalived() {
    return new KeepalivedStatus(field("keepalived"));
  }

  public List<IngestStatusView> ingestStatuses() {
    return mapArrayElements(field("sources"), IngestStatusView::new);
  }

  public List<LocalWriteStatus> localWriteStatuses() {
    return mapArrayElements(field(SINKS), LocalWriteStatus::new);
  }

  public List<FileSetSummary> fileSetSummaries() {
    return mapArrayElements(field("files"), each -> ResponseJson.read(each, FileSetSummary.class));
  }

  /** Returns the state of each probe on each balancer; empty if no member reports a probe. */
  public List<ProbeView> probes() {
    return mapArrayElements(field("probes"), ProbeView::new);
  }

  /** A witness has no proxy of its own, so it can tell only from the replicated records. */
  public boolean replicatesSessions() {
    return isActiveActive()
        || !ingestStatuses().isEmpty()
        || replicatedRecordCounts().values().stream().anyMatch(counts -> !counts.isEmpty());
  }

  /** Returns whether this member knows of a proxy, a VIP or a probe in the cluster. */
  public boolean hasClientPath() {
    return replicatesSessions()
        || !probes().isEmpty()
        || !keepalived().vipLocation().equals("unwatched")
        || members().stream().anyMatch(MemberView::holdsVip);
  }

  public List<DatasetView> datasets() {
    return mapArrayElements(field("data"), each -> ResponseJson.read(each, DatasetView.class));
  }

  public List<DirectorySummary> sharedDirectories() {
    return mapArrayElements(
        field("directories"), each -> ResponseJson.read(each, DirectorySummary.class));
  }

  public List<String> membersAwaitingUpgrade() {
    return stringListField("awaited");
  }

  /**
   * Returns one status of writing replicated records to the local Pound or kernel. If the index is
   * out of range, returns a placeholder whose fields are all missing.
   *
   * @param ingestStatusIndex an index into {@link #ingestStatuses}, the statuses of reading from
   *     Pound or the kernel. The read and write statuses list the farms, tables and maps in the
   *     same order.
   */
  public LocalWriteStatus localWriteStatusAt(int ingestStatusIndex) {
    return new LocalWriteStatus(field(SINKS).path(ingestStatusIndex));
  }

  public List<StandbySyncStatus> standbySyncStatuses() {
    return mapArrayElements(field("materialise").path(SINKS), StandbySyncStatus::new);
  }

  /** Returns the number of replicated records by kind, then by farm, table or map. */
  public Map<String, Map<String, Long>> replicatedRecordCounts() {
    Map<String, Map<String, Long>> counts = new LinkedHashMap<>();
    for (Map.Entry<String, JsonNode> kind : field("sessions").properties()) {
      counts.put(kind.getKey(), toCountsByFieldName(kind.getValue()));
    }
    return counts;
  }

  /** The state of one probe on one balancer. */
  public static final class ProbeView extends JsonView {
    ProbeView(JsonNode json) {
      super(json);
    }

    public String probe() {
      return stringField("probe");
    }

    public String member() {
      return stringField("member");
    }

    /** Returns {@code passing}, {@code unchecked}, {@code failing} or {@code not-ready}. */
    public String state() {
      return stringField("state");
    }

    public boolean isPassing() {
      return state().equals("passing");
    }

    public String detail() {
      return stringField("detail");
    }
  }

  /** The state of keepalived and of the VIP on the responding host. */
  public static final class KeepalivedStatus extends JsonView {
    private static final String TRACK = "track";

    KeepalivedStatus(JsonNode json) {
      super(json);
    }

    /**
     * Returns where the VIP is, such as {@code here} if this host holds it. Returns {@code
     * unwatched} if the daemon monitors no VIP or the field is missing.
     */
    public String vipLocation() {
      return stringField("vip", "unwatched");
    }

    public boolean hasTrackFileValue() {
      return field(TRACK).isNumber();
    }

    /**
     * Returns the number that ssyncd has written to keepalived's {@code track_file}. keepalived
     * multiplies this number by the configured weight and adds the result to its VRRP priority.
     */
    public int trackFileValue() {
      return field(TRACK).asInt();
    }

    public String reasonForTrackFileValue() {
      return stringField("trackWhy");
    }

    public Map<String, String> vrrpInstanceStates() {
      return stringMapField("instances");
    }
  }

  /** The status of writing replicated records into the local Pound or kernel. */
  public static final class LocalWriteStatus extends FarmOrTableView {
    private static final String LAST_ERROR = "lastError";

    LocalWriteStatus(JsonNode json) {
      super(json);
    }

    public String writeState() {
      return stringField("state");
    }

    public String lastWriteStateChangeTime() {
      return timestampField("stateSince");
    }

    public String lastWriteTime() {
      return timestampField("lastWrite");
    }

    public boolean hasLastWriteError() {
      return json().hasNonNull(LAST_ERROR);
    }

    public String lastWriteError() {
      return stringField(LAST_ERROR);
    }

    public List<WriteReportView> lastWriteReports() {
      return mapArrayElements(
          field("lastReport"), each -> ResponseJson.read(each, WriteReportView.class));
    }

    /**
     * Returns a placeholder whose fields are all missing. Use it when this member reports no write
     * status for a farm, table or map.
     */
    public static LocalWriteStatus placeholderForMissingStatus() {
      return new LocalWriteStatus(MissingNode.getInstance());
    }
  }

  /**
   * The status of a follower's continuous writes into its local Pound or kernel, for one farm, all
   * xt_recent tables or all nftables maps.
   */
  public static final class StandbySyncStatus extends FarmOrTableView {
    private static final String PAUSED = "paused";

    StandbySyncStatus(JsonNode json) {
      super(json);
    }

    public boolean isPaused() {
      return json().hasNonNull(PAUSED);
    }

    public String pauseReason() {
      return stringField(PAUSED);
    }

    public long lagInLogEntries() {
      return field("lagEntries").asLong();
    }
  }
}
