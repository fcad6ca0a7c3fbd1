package io.ssyncd.node.internal;

import io.ssyncd.node.ScopeReport;
import io.ssyncd.session.Kind;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The result of an operator's write of the replicated state to the proxies and the kernel.
 *
 * @param result the overall outcome
 * @param dryRun whether this was a dry run
 * @param lastKnown whether the local replica, which may be stale, was written without a read
 *     barrier
 * @param stateAgeMs the maximum age of the written state: the time since this member was last known
 *     to be up to date, or since its startup snapshot if it has applied nothing newer; 0 after a
 *     read barrier
 * @param node this member's name
 * @param index the log index that the written state includes
 * @param term the Raft term when the write began
 * @param epoch the leader epoch (the log index of the entry that started the leadership) when the
 *     write began
 * @param durationMs the time from the request to the last read-back
 * @param scopes a report for each farm, table and map
 * @param errors messages about failed or incomplete writes
 * @param notes additional messages for the operator
 * @param errorsByKind the number of errors specific to each record kind; the remaining errors
 *     concern all kinds
 */
public record WriteReport(
    Result result,
    boolean dryRun,
    boolean lastKnown,
    long stateAgeMs,
    String node,
    long index,
    long term,
    long epoch,
    long durationMs,
    List<ScopeReport> scopes,
    List<String> errors,
    List<String> notes,
    Map<Kind, Integer> errorsByKind) {
  public WriteReport {
    scopes = List.copyOf(scopes);
    errors = List.copyOf(errors);
    notes = List.copyOf(notes);
    errorsByKind = Collections.unmodifiableMap(new TreeMap<>(errorsByKind));
  }

  /** The overall outcome of a write. */
  public enum Result {
    /** All records were written or already present. */
    OK("ok"),
    /**
     * Some records were refused or differed when read back, or the write failed for only some of
     * the proxies and kernel tables.
     */
    PARTIAL("partial"),
    /** Nothing was written, and retrying the same request will not help. */
    REFUSED("refused"),
    /**
     * Nothing was written, because this member is the leader and is currently replicating sessions
     * from the target Pound. A write could lose that Pound's new sessions.
     */
    NOT_WHILE_INGESTING("refused"),
    /**
     * Nothing was written because of a temporary problem: no quorum, an unreachable destination or
     * an empty local replica.
     */
    UNAVAILABLE("unavailable");

    private final String word;

    Result(String word) {
      this.word = word;
    }

    /** Returns the name used in JSON output. */
    public String word() {
      return word;
    }
  }
}
