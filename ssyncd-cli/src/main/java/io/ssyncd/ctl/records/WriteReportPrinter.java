package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ArrayNode;
import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.WriteResponse;
import io.ssyncd.cli.response.WriteResponse.WriteReportView;
import io.ssyncd.ctl.args.RecordKindArgument;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.terminal.TimeText;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.log.collect.Lists;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Prints the result of {@code ssyncdctl write}. The detailed report goes to standard error.
 *
 * <p>Standard output receives only the success or failure lines of the legacy C++ ssyncdctl. These
 * lines keep their original misspellings, because scripts compare the exact text. They are omitted
 * on a terminal and in a dry run.
 */
final class WriteReportPrinter {
  /**
   * If the local replica appears to have been updated longer ago than this, the update time was
   * never recorded. The report prints "at an unknown time" instead.
   */
  private static final Duration UNKNOWN_AGE_THRESHOLD = Duration.ofDays(3650);

  private WriteReportPrinter() {}

  static void print(DaemonResponse response, ArrayNode requestedRecordKinds, CliContext context) {
    WriteResponse report = response.as(WriteResponse.class);
    if (!report.dryRun() && !context.isInteractive()) {
      formatLegacyResultLines(report, requestedRecordKinds, response.exitCode())
          .forEach(context::printInLegacyFormat);
    }
    formatReport(report).forEach(context::printNotice);
  }

  /**
   * Returns one line for each record kind that says whether the write succeeded, in the wording of
   * the legacy C++ ssyncdctl.
   */
  static List<String> formatLegacyResultLines(
      WriteResponse report, ArrayNode requestedRecordKinds, int exitCode) {
    return recordKindsCoveredByReport(report, requestedRecordKinds).stream()
        .map(
            kind ->
                formatLegacyResultLine(
                    kind, exitCode == ExitCode.OK || succeededDespiteOtherFailures(report, kind)))
        .toList();
  }

  /**
   * Returns the requested record kinds, plus any other kinds that the daemon included for {@code
   * write all}.
   */
  private static Set<String> recordKindsCoveredByReport(
      WriteResponse report, ArrayNode requestedRecordKinds) {
    Set<String> written = new LinkedHashSet<>();
    requestedRecordKinds.forEach(kind -> written.add(kind.asText()));
    report.scopes().forEach(scope -> written.add(scope.kind()));
    written.addAll(report.errorsByKind().keySet());
    return written;
  }

  private static String formatLegacyResultLine(String kind, boolean succeeded) {
    return switch (kind) {
      case RecordKindArgument.HTTP ->
          succeeded ? "http session data written correclty" : "error writing http session data";
      case RecordKindArgument.RECENT ->
          "writing data"
              + (succeeded ? "recent data written correclty" : "error writing recent data");
      default -> succeeded ? kind + " data written" : "error writing " + kind + " data";
    };
  }

  private static boolean succeededDespiteOtherFailures(WriteResponse report, String kind) {
    return report.result().equals("partial")
        && !hasErrorAffectingRecordKind(report, kind)
        && report.scopes().stream()
            .filter(scope -> scope.kind().equals(kind))
            .noneMatch(scope -> scope.refused() > 0 || scope.mismatched() > 0);
  }

  /**
   * Returns whether the write report contains an error that affects the given record kind. An error
   * that names no record kind affects all kinds.
   */
  private static boolean hasErrorAffectingRecordKind(WriteResponse report, String kind) {
    long attributed = Lists.sum(report.errorsByKind().values(), Integer::longValue);
    return report.errorsByKind().containsKey(kind) || attributed < report.errors().size();
  }

  /** Formats an age for people, such as "3 min 5 s ago". */
  private static String formatAge(long ms) {
    Duration age = Duration.ofMillis(ms);
    if (age.compareTo(UNKNOWN_AGE_THRESHOLD) > 0) {
      return "at an unknown time";
    }
    if (age.toSeconds() < 1) {
      return ms + " ms ago";
    }
    return age.toHours() < 1
        ? TimeText.formatDuration(age) + " ago"
        : "%d h %d min ago".formatted(age.toHours(), age.toMinutesPart());
  }

  static List<String> formatReport(WriteResponse report) {
    List<String> lines = new ArrayList<>();
    lines.add(
        String.format(
            "%s%s: log index %d, took %d ms%s",
            report.result(),
            report.dryRun() ? " (dry run: nothing was changed)" : "",
            report.index(),
            report.durationMs(),
            report.lastKnown()
                ? "; the records come from the local replica, which was last known to be up to date"
                    + " "
                    + formatAge(report.stateAgeMs())
                : ""));
    for (WriteReportView scope : report.scopes()) {
      lines.add(
          TerminalEscaper.escape(scope.label())
              + ": "
              + formatRecordCounts(scope, report.dryRun()));
      for (Map.Entry<String, Long> reason : scope.reasons().entrySet()) {
        boolean expired = reason.getKey().equals("expired");
        lines.add(
            (expired ? "  skipped, " : "  refused, ") + reason.getKey() + ": " + reason.getValue());
      }
      scope.examples().forEach(e -> lines.add("  " + TerminalEscaper.escape(e)));
      appendPlannedChanges(scope, lines);
      scope.notes().forEach(n -> lines.add("  note: " + TerminalEscaper.escape(n)));
    }
    report.notes().forEach(n -> lines.add("note: " + TerminalEscaper.escape(n)));
    report.errors().forEach(e -> lines.add("error: " + TerminalEscaper.escape(e)));
    return lines;
  }

  private static String formatRecordCounts(WriteReportView scope, boolean dryRun) {
    return scope.applied()
        + (dryRun ? " to write" : " written")
        + formatCountIfPositive(scope.unchanged(), "already present")
        + formatCountIfPositive(scope.removed(), dryRun ? "to remove" : "removed")
        + formatCountIfPositive(scope.refused(), "refused")
        + formatCountIfPositive(scope.mismatched(), "failed verification")
        + formatCountIfPositive(scope.extra(), "found only on this host");
  }

  private static String formatCountIfPositive(long count, String label) {
    return count > 0 ? ", " + count + " " + label : "";
  }

  /**
   * Appends the changes that a dry run would make. The daemon lists only some of them, so a last
   * line such as "and 5 more" counts the rest.
   */
  private static void appendPlannedChanges(WriteReportView writeReport, List<String> lines) {
    List<String> planned = writeReport.planned();
    planned.forEach(each -> lines.add("  would " + TerminalEscaper.escape(each)));
    long all = writeReport.applied() + writeReport.removed() + writeReport.extra();
    if (!planned.isEmpty() && all > planned.size()) {
      lines.add("  and " + (all - planned.size()) + " more");
    }
  }
}
