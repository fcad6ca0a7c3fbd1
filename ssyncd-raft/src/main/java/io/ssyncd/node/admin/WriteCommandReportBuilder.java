package io.ssyncd.node.admin;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.base.ReplicaFreshness;
import io.ssyncd.node.internal.WriteReport;
import io.ssyncd.node.internal.WriteReport.Result;
import io.ssyncd.node.internal.WriteRequest;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.table.TableView;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Builds the report of an operator's write. Not thread-safe. */
final class WriteCommandReportBuilder {
  private final MemberRuntime runtime;
  private final WriteRequest request;
  private final String node;
  private final ReplicatedLog raft;
  private final TableView table;
  private final ReplicaFreshness freshness;
  private final long beganNanos;
  private final List<ScopeReport> reports = new ArrayList<>();
  private final List<String> errors = new ArrayList<>();
  private final List<String> notes = new ArrayList<>();
  private final Map<Kind, Integer> errorsByKind = new HashMap<>();
  private boolean refusedWhileIngesting;
  private boolean failed;
  private long index;
  private long term;
  private long epoch;
  private long ageMs;

  WriteCommandReportBuilder(
      MemberRuntime runtime,
      WriteRequest request,
      String node,
      ReplicatedLog raft,
      TableView table,
      ReplicaFreshness freshness) {
    this.runtime = runtime;
    this.beganNanos = runtime.nanoTime();
    this.request = request;
    this.node = node;
    this.raft = raft;
    this.table = table;
    this.freshness = freshness;
    captureReplicaStatus();
  }

  WriteRequest request() {
    return request;
  }

  /**
   * Stores the local replica's current log position and age for the report. Call just before the
   * replica is written to a proxy or the kernel.
   */
  void captureReplicaStatus() {
    LogStatus status = raft.status();
    index = table.appliedIndex();
    epoch = table.epoch();
    term = status.term();
    ageMs = request.lastKnown() ? millisSinceReplicaWasUpToDate() : 0;
  }

  /**
   * Checks whether the local replica can be written to a proxy or the kernel.
   *
   * <ul>
   *   <li>If the replica is empty, adds an error to the report and returns false.
   *   <li>If the replica lacks log entries that it had applied before the daemon restarted, adds an
   *       error but returns true.
   * </ul>
   */
  boolean validateLocalReplica() {
    if (table.appliedIndex() == 0) {
      addError(
          "no records were written, because the local replica is empty: this member has no snapshot"
              + " and no log entries");
      return false;
    }
    if (isReplicaCatchingUpAfterRestart()) {
      addError(
          "the local replica is out of date: it is at log entry "
              + table.appliedIndex()
              + ", but had reached entry "
              + freshness.lastUpToDateIndex()
              + " before the restart; the remaining entries are applied when the quorum returns");
    }
    return true;
  }

  private boolean isReplicaCatchingUpAfterRestart() {
    return table.appliedIndex() < freshness.lastUpToDateIndex();
  }

  private long millisSinceReplicaWasUpToDate() {
    long known = freshness.millisSinceLastUpToDate();
    long snapshotAtMs = isReplicaCatchingUpAfterRestart() ? raft.figures().snapshotAtMs() : 0;
    return snapshotAtMs == 0 ? known : Math.max(known, runtime.currentTimeMillis() - snapshotAtMs);
  }

  void addScopeReports(List<ScopeReport> newReports) {
    reports.addAll(newReports);
  }

  void addError(String text) {
    errors.add(text);
    failed = true;
  }

  void addError(Kind kind, String text) {
    addError(text);
    errorsByKind.merge(kind, 1, Integer::sum);
  }

  /**
   * Adds an error that says that the write was refused because this leader is currently replicating
   * new sessions from the farm's Pound.
   */
  void addErrorThatWriteRequiresForce(Feed feed) {
    errors.add(
        feed
            + ": the write was refused, because this leader is replicating new sessions from the"
            + " farm's Pound, and sessions created during a write would be lost (use --force to"
            + " write anyway)");
    errorsByKind.merge(feed.kind(), 1, Integer::sum);
    refusedWhileIngesting = true;
  }

  /**
   * Builds the report of a finished write.
   *
   * @param anySinkWritten whether the write, or the dry run, completed for at least one proxy or
   *     group of kernel tables
   */
  WriteReport buildFinalReport(boolean anySinkWritten) {
    if (table.epoch() != epoch) {
      notes.add(
          "A leader took over during this write (new leader epoch "
              + table.epoch()
              + ", previously "
              + epoch
              + "), so the written records may be out of date. Repeat the write to include"
              + " later changes.");
    }
    if (!anySinkWritten) {
      boolean refused = refusedWhileIngesting && !failed;
      return build(refused ? Result.NOT_WHILE_INGESTING : Result.UNAVAILABLE);
    }
    boolean complete = errors.isEmpty() && reports.stream().allMatch(ScopeReport::complete);
    return build(complete ? Result.OK : Result.PARTIAL);
  }

  WriteReport build(Result result) {
    return new WriteReport(
        result,
        request.dryRun(),
        request.lastKnown(),
        ageMs,
        node,
        index,
        term,
        epoch,
        (runtime.nanoTime() - beganNanos) / 1_000_000,
        reports,
        errors,
        notes,
        errorsByKind);
  }
}
