package io.ssyncd.cli.response;

import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.internal.WriteReport;
import io.ssyncd.session.Kind;
import java.util.List;
import java.util.Map;

/**
 * The response to {@code write}, which restores replicated records into the local proxies and
 * kernel.
 *
 * @param lastKnown whether the records come from the local replica without confirmation by a
 *     quorum, so that they may be outdated
 * @param stateAgeMs the time since the local replica was last known to be up to date
 * @param errorsByKind the number of errors of each record kind
 */
public record WriteResponse(
    int version,
    String result,
    boolean dryRun,
    boolean lastKnown,
    long stateAgeMs,
    String node,
    long index,
    long term,
    long epoch,
    long durationMs,
    List<WriteReportView> scopes,
    List<String> errors,
    Map<String, Integer> errorsByKind,
    List<String> notes) {

  public static WriteResponse of(WriteReport report) {
    return new WriteResponse(
        1,
        report.result().word(),
        report.dryRun(),
        report.lastKnown(),
        report.stateAgeMs(),
        report.node(),
        report.index(),
        report.term(),
        report.epoch(),
        report.durationMs(),
        report.scopes().stream().map(WriteReportView::of).toList(),
        report.errors(),
        ResponseJson.convert(report.errorsByKind(), Kind::word, count -> count),
        report.notes());
  }

  /**
   * The outcome of a write for one farm, table or map.
   *
   * @param mismatched how many records failed verification
   * @param extra how many records exist on this host but not in the replicated state
   * @param reasons the number of refused or skipped records by reason
   * @param examples some of the records that failed
   * @param planned some of the changes that a dry run would make
   */
  public record WriteReportView(
      String kind,
      String scope,
      long applied,
      long unchanged,
      long removed,
      long refused,
      long mismatched,
      long extra,
      long expired,
      Map<String, Long> reasons,
      List<String> examples,
      List<String> planned,
      List<String> notes)
      implements FarmOrTable {

    static WriteReportView of(ScopeReport report) {
      return new WriteReportView(
          report.scope().kind().word(),
          report.scope().name(),
          report.applied(),
          report.unchanged(),
          report.removed(),
          report.refused(),
          report.mismatched(),
          report.extra(),
          report.expired(),
          ResponseJson.convert(report.reasons(), reason -> reason.word(), count -> count),
          report.examples(),
          report.planned(),
          report.notes());
    }
  }
}
