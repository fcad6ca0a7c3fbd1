package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/**
 * The daemon's response to {@code ssyncdctl write}, which restores replicated records into the
 * local Pound and kernel.
 */
public final class WriteResponse extends JsonView {

  public WriteResponse(JsonNode json) {
    super(json);
  }

  public String writeOutcome() {
    return stringField("result");
  }

  public boolean isDryRun() {
    return field("dryRun").asBoolean();
  }

  public long logIndex() {
    return field("index").asLong();
  }

  public long durationMs() {
    return field("durationMs").asLong();
  }

  /**
   * Returns whether the daemon wrote the records from its local replica without confirmation by a
   * quorum. Such records may be outdated.
   */
  public boolean usedLocalReplicaWithoutQuorum() {
    return field("lastKnown").asBoolean();
  }

  /**
   * Returns the milliseconds since this member's copy of the replicated state was last known to be
   * up to date.
   */
  public long localReplicaStalenessMs() {
    return field("stateAgeMs").asLong();
  }

  public List<WriteReportView> writeReports() {
    return mapArrayElements(field("scopes"), WriteReportView::new);
  }

  public List<String> notesForOperator() {
    return stringListField("notes");
  }

  public List<String> errors() {
    return stringListField("errors");
  }

  /** Returns the number of errors of each record kind. A 1.0.0 daemon sends none. */
  public Map<String, Long> errorCountsByRecordKind() {
    return toCountsByFieldName(field("errorsByKind"));
  }

  /** The outcome of {@code ssyncdctl write} for one Pound farm, xt_recent table or nftables map. */
  public static final class WriteReportView extends FarmOrTableView {

    WriteReportView(JsonNode json) {
      super(json);
    }

    public OptionalLong writtenRecordCount() {
      return optionalLongField("applied");
    }

    public OptionalLong alreadyPresentRecordCount() {
      return optionalLongField("unchanged");
    }

    public OptionalLong removedRecordCount() {
      return optionalLongField("removed");
    }

    public OptionalLong refusedRecordCount() {
      return optionalLongField("refused");
    }

    public OptionalLong verificationMismatchCount() {
      return optionalLongField("mismatched");
    }

    /**
     * Returns how many records exist in this host's Pound or kernel but not in the replicated
     * state.
     */
    public OptionalLong localOnlyRecordCount() {
      return optionalLongField("extra");
    }

    /** Returns the number of refused or skipped records by reason. */
    public Map<String, Long> refusalCountsByReason() {
      return toCountsByFieldName(field("reasons"));
    }

    public List<String> failedRecordExamples() {
      return stringListField("examples");
    }

    /**
     * Returns descriptions of some of the changes that {@code ssyncdctl write} would make, if the
     * command was a dry run.
     */
    public List<String> changesPlannedByDryRun() {
      return stringListField("planned");
    }

    public List<String> notesForOperator() {
      return stringListField("notes");
    }
  }
}
