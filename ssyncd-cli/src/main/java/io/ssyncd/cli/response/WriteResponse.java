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

  public String result() {
    return string("result");
  }

  public boolean dryRun() {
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
  public boolean usedLocalReplica() {
    return field("lastKnown").asBoolean();
  }

  /**
   * Returns the milliseconds since this member's copy of the replicated state was last known to be
   * up to date.
   */
  public long stateAgeMs() {
    return field("stateAgeMs").asLong();
  }

  public List<ScopeReport> scopes() {
    return listOf(field("scopes"), ScopeReport::new);
  }

  public List<String> notes() {
    return stringListField("notes");
  }

  public List<String> errors() {
    return stringListField("errors");
  }

  /** Returns the number of errors of each record kind. A 1.0.0 daemon sends none. */
  public Map<String, Long> errorsByKind() {
    return countsOf(field("errorsByKind"));
  }

  /** The outcome of a write to one farm, table or map. */
  public static final class ScopeReport extends ScopeView {

    ScopeReport(JsonNode json) {
      super(json);
    }

    public OptionalLong appliedRecordCount() {
      return optionalLong("applied");
    }

    public OptionalLong unchangedRecordCount() {
      return optionalLong("unchanged");
    }

    public OptionalLong removedRecordCount() {
      return optionalLong("removed");
    }

    public OptionalLong refusedRecordCount() {
      return optionalLong("refused");
    }

    /** Returns how many records failed verification. */
    public OptionalLong failedVerificationCount() {
      return optionalLong("mismatched");
    }

    /** Returns how many records exist only on this host. */
    public OptionalLong localOnlyCount() {
      return optionalLong("extra");
    }

    /** Returns the number of refused or skipped records by reason. */
    public Map<String, Long> refusalCountsByReason() {
      return countsOf(field("reasons"));
    }

    public List<String> examples() {
      return stringListField("examples");
    }

    /** Returns a sample of what a dry run would do. */
    public List<String> plannedChanges() {
      return stringListField("planned");
    }

    public List<String> notes() {
      return stringListField("notes");
    }
  }
}
