package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.ssyncd.cli.response.DataStatusResponse.Dataset;
import io.ssyncd.cli.response.WriteResponse.ScopeReport;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The response to {@code status}. */
public final class StatusResponse extends ClusterView {
  private static final String SINKS = "sinks";

  public StatusResponse(JsonNode json) {
    super(json);
  }

  public String role() {
    return string("role");
  }

  public String stateSince() {
    return timestamp("stateSince");
  }

  public long epoch() {
    return field("epoch").asLong();
  }

  public long commitIndex() {
    return field("commitIndex").asLong();
  }

  public boolean inSync() {
    return field("inSync").asBoolean();
  }

  public Keepalived keepalived() {
    return new Keepalived(field("keepalived"));
  }

  public List<SourceView> sources() {
    return listOf(field("sources"), SourceView::new);
  }

  public List<Sink> sinks() {
    return listOf(field(SINKS), Sink::new);
  }

  public List<FileSetSummary> fileSetSummaries() {
    return listOf(field("files"), FileSetSummary::new);
  }

  public List<Dataset> datasets() {
    return listOf(field("data"), Dataset::new);
  }

  /** Returns the members that have not been upgraded yet. */
  public List<String> membersAwaitingUpgrade() {
    return stringListField("awaited");
  }

  /**
   * Returns the status of writing replicated records to the local Pound or kernel, for one farm or
   * group of tables. Returns an empty view if there is no such status.
   *
   * @param index the position of the farm or group of tables in {@link #sources}
   */
  public Sink sinkForSourceAt(int index) {
    return new Sink(field(SINKS).path(index));
  }

  public List<StandbySync> standbySyncs() {
    return listOf(field("materialise").path(SINKS), StandbySync::new);
  }

  /** Returns the number of replicated records by kind, then by farm, table or map. */
  public Map<String, Map<String, Long>> recordCounts() {
    Map<String, Map<String, Long>> counts = new LinkedHashMap<>();
    for (Map.Entry<String, JsonNode> kind : field("sessions").properties()) {
      counts.put(kind.getKey(), countsOf(kind.getValue()));
    }
    return counts;
  }

  /** The state of keepalived and of the VIP on the responding host. */
  public static final class Keepalived extends JsonView {
    private static final String TRACK = "track";

    Keepalived(JsonNode json) {
      super(json);
    }

    /**
     * Returns the location of the virtual IP address, such as {@code here} for this host. The
     * default is {@code unwatched}, which means that the daemon monitors no VIP.
     */
    public String vipLocation() {
      return string("vip", "unwatched");
    }

    public boolean hasTrackValue() {
      return field(TRACK).isNumber();
    }

    /** Returns the number in the track file, which keepalived adds to its VRRP priority. */
    public int trackValue() {
      return field(TRACK).asInt();
    }

    public String trackValueReason() {
      return string("trackWhy");
    }

    /** Returns the state of each VRRP instance by name. */
    public Map<String, String> vrrpInstanceStates() {
      return stringMap("instances");
    }
  }

  /** The status of writing replicated records into the local Pound or kernel. */
  public static final class Sink extends ScopeView {
    private static final String LAST_ERROR = "lastError";

    Sink(JsonNode json) {
      super(json);
    }

    public String state() {
      return string("state");
    }

    public String stateSince() {
      return timestamp("stateSince");
    }

    public String lastWrite() {
      return timestamp("lastWrite");
    }

    public boolean hasLastError() {
      return json().hasNonNull(LAST_ERROR);
    }

    public String lastError() {
      return string(LAST_ERROR);
    }

    public List<ScopeReport> lastReport() {
      return listOf(field("lastReport"), ScopeReport::new);
    }

    /** Returns an empty view, for a farm, table or map that has no write status on this member. */
    public static Sink absent() {
      return new Sink(MissingNode.getInstance());
    }
  }

  /**
   * The status of a follower's continuous writes into its local Pound or kernel, for one farm, all
   * xt_recent tables or all nftables maps.
   */
  public static final class StandbySync extends ScopeView {
    private static final String PAUSED = "paused";

    StandbySync(JsonNode json) {
      super(json);
    }

    public boolean isPaused() {
      return json().hasNonNull(PAUSED);
    }

    public String pauseReason() {
      return string(PAUSED);
    }

    public long lagEntries() {
      return field("lagEntries").asLong();
    }
  }

  /** A summary of one replicated file set, which says whether all members have the same files. */
  public static final class FileSetSummary extends JsonView {

    FileSetSummary(JsonNode json) {
      super(json);
    }

    public String name() {
      return string("name");
    }

    public boolean isEqualOnAllMembers() {
      return field("equal").asBoolean();
    }

    public boolean isUnpublished() {
      return field("number").isNull();
    }

    /** Returns the members whose files differ. */
    public List<String> differingMembers() {
      return stringListField("apart");
    }
  }
}
