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

  public boolean isConnectedToLegacyMaster() {
    return field("connected").asBoolean();
  }

  public long legacyMasterConnectionCount() {
    return field("connections").asLong();
  }

  /**
   * Returns whether the import has received all records that the legacy C++ master already held.
   */
  public boolean isInitialTransferComplete() {
    return field("complete").asBoolean();
  }

  public long elapsedSeconds() {
    return field("seconds").asLong();
  }

  public long ignoredClearRequestCount() {
    return field("clearsIgnored").asLong();
  }

  public List<RecordCountView> recordCountsPerFarmOrTable() {
    return mapArrayElements(field("scopes"), RecordCountView::new);
  }

  public List<String> notesForOperator() {
    return stringListField("notes");
  }

  public LegacyMessageCounts outcomeCountsForKind(String kind) {
    return new LegacyMessageCounts(field(kind));
  }

  /** Counts the legacy master's messages for one record kind by their outcome. */
  public static final class LegacyMessageCounts extends JsonView {

    LegacyMessageCounts(JsonNode json) {
      super(json);
    }

    public long receivedMessageCount() {
      return field("frames").asLong();
    }

    public long addedRecordCount() {
      return field("added").asLong();
    }

    public long updatedRecordCount() {
      return field("updated").asLong();
    }

    public long alreadyUpToDateRecordCount() {
      return field("unchanged").asLong();
    }

    /**
     * Returns how many messages from the legacy C++ master the import skipped because they only
     * updated a record's last-used time. The setting {@code http.thinning} limits how often such
     * updates are replicated.
     */
    public long skippedTimestampUpdateCount() {
      return field("thinned").asLong();
    }

    /**
     * Returns how many records from the legacy C++ master the import ignored because the cluster
     * already had a newer version of the record.
     */
    public long skippedOlderRecordCount() {
      return field("older").asLong();
    }

    public long expiredOnArrivalRecordCount() {
      return field("expired").asLong();
    }

    public long appliedDeletionCount() {
      return field("removed").asLong();
    }

    /**
     * Returns how many deletions the import has received from the legacy master but has not yet
     * applied to the cluster. The import delays deletions, because a failing legacy master may
     * delete records that are still needed.
     */
    public long delayedDeletionCount() {
      return field("held").asLong();
    }

    /**
     * Returns how many record deletions from the legacy C++ master the import discarded, for
     * example because the record reappeared or the cluster had a newer version.
     */
    public long skippedDeletionCount() {
      return field("kept").asLong();
    }

    public Map<String, Long> refusalCountsByReason() {
      return toCountsByFieldName(field("refused"));
    }
  }
}
