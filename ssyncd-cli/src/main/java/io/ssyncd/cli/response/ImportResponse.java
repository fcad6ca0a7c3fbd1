package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Map;

/**
 * The progress or the result of {@code ssyncdctl import}, which copies records from a legacy C++
 * ssyncd master.
 */
public final class ImportResponse extends JsonView {

  public ImportResponse(JsonNode json) {
    super(json);
  }

  public String legacyMasterAddress() {
    return stringField("master");
  }

  public boolean connected() {
    return field("connected").asBoolean();
  }

  public long connectionCount() {
    return field("connections").asLong();
  }

  /**
   * Returns whether the import has received all records that the legacy C++ master already held.
   */
  public boolean hasReceivedAllRecords() {
    return field("complete").asBoolean();
  }

  public long elapsedSeconds() {
    return field("seconds").asLong();
  }

  public long ignoredClearRequests() {
    return field("clearsIgnored").asLong();
  }

  public List<CountItem> recordCountsPerFarmOrTable() {
    return mapArrayElements(field("scopes"), CountItem::new);
  }

  public List<String> notes() {
    return stringListField("notes");
  }

  public MessageOutcomeCounts messageCountsForRecordKind(String kind) {
    return new MessageOutcomeCounts(field(kind));
  }

  /** Counts the legacy master's messages for one record kind by their outcome. */
  public static final class MessageOutcomeCounts extends JsonView {

    MessageOutcomeCounts(JsonNode json) {
      super(json);
    }

    public long messageCount() {
      return field("frames").asLong();
    }

    public long addedRecordCount() {
      return field("added").asLong();
    }

    public long updatedRecordCount() {
      return field("updated").asLong();
    }

    public long unchangedRecordCount() {
      return field("unchanged").asLong();
    }

    /**
     * Returns how many of the legacy master's messages the import skipped because they only updated
     * a record's last-used time.
     */
    public long skippedTimestampUpdateCount() {
      return field("thinned").asLong();
    }

    /** Returns how many messages were ignored because the cluster already had a newer record. */
    public long outdatedMessageCount() {
      return field("older").asLong();
    }

    public long expiredRecordCount() {
      return field("expired").asLong();
    }

    /** Returns how many of the legacy master's deletions were applied. */
    public long appliedDeletions() {
      return field("removed").asLong();
    }

    /**
     * Returns how many record deletions the import has received from the legacy C++ master but not
     * yet processed.
     */
    public long pendingDeletions() {
      return field("held").asLong();
    }

    /**
     * Returns how many record deletions from the legacy C++ master the import did not apply to the
     * cluster.
     */
    public long skippedDeletionCount() {
      return field("kept").asLong();
    }

    /** Returns the number of refused messages by reason. */
    public Map<String, Long> refusedByReason() {
      return toCountsByFieldName(field("refused"));
    }
  }
}
