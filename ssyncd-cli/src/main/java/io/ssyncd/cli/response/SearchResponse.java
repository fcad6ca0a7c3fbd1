package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/**
 * The daemon's response to {@code ssyncdctl find} or {@code history}, which search for a client's
 * records.
 *
 * <p>The {@code purge} and {@code watch} commands also wrap their responses in this class, but only
 * to call {@link #wereSecretSessionKeysSkipped}.
 */
public final class SearchResponse extends JsonView {

  public SearchResponse(JsonNode json) {
    super(json);
  }

  /**
   * Returns whether the search skipped secret session keys, such as passwords, because the user may
   * not see them.
   */
  public boolean wereSecretSessionKeysSkipped() {
    return field("secretsSkipped").asBoolean();
  }

  public LogRange searchedLogRange() {
    return new LogRange(field("log"));
  }

  public boolean hasMoreMatches() {
    return field("more").asBoolean();
  }

  public List<Match> matches() {
    return mapArrayElements(field("matches"), Match::new);
  }

  public List<Counter> counters() {
    return mapArrayElements(field("counters"), Counter::new);
  }

  public List<RecordHistoryView> recordHistories() {
    return mapArrayElements(field("records"), RecordHistoryView::new);
  }

  /** The first and last index of the Raft log that was searched. */
  public static final class LogRange extends JsonView {

    LogRange(JsonNode json) {
      super(json);
    }

    public long firstIndex() {
      return field("from").asLong();
    }

    public long lastIndex() {
      return field("to").asLong();
    }
  }

  /** One balancer's entry in a summed table. */
  public static final class Counter extends RecordView {
    Counter(JsonNode json) {
      super(json);
    }

    public String balancer() {
      return stringField("member");
    }
  }

  public static final class Match extends RecordView {

    Match(JsonNode json) {
      super(json);
    }

    public LogPosition logPositionOfBackendAssignment() {
      return new LogPosition(field("since"));
    }

    public LogPosition positionOfLastUpdate() {
      return new LogPosition(field("latest"));
    }
  }

  /**
   * The index and time of a Raft log entry. The index is missing if the entry has already been
   * compacted away.
   */
  public static final class LogPosition extends JsonView {
    private static final String INDEX = "index";

    LogPosition(JsonNode json) {
      super(json);
    }

    public boolean hasLogIndex() {
      return json().hasNonNull(INDEX);
    }

    public long logIndex() {
      return field(INDEX).asLong();
    }

    public String logEntryTime() {
      return timestampField("at");
    }

    /**
     * Returns true if this log entry is known to have assigned the client to its backend. Returns
     * false if an older entry, which log compaction has removed, may have done so.
     */
    public boolean isConfirmedBackendAssignment() {
      return field("certain").asBoolean();
    }
  }

  /** One record and the list of its past changes, as shown by {@code ssyncdctl history}. */
  public static final class RecordHistoryView extends RecordView {

    RecordHistoryView(JsonNode json) {
      super(json);
    }

    public long omittedChangeCount() {
      return field("older").asLong();
    }

    public List<RecordChangeView> changes() {
      return mapArrayElements(field("changes"), RecordChangeView::new);
    }

    public boolean isStillInReplicatedState() {
      return field("held").asBoolean();
    }
  }
}
