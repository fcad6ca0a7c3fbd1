package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ArrayNode;
import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.WriteResponse;
import io.ssyncd.cli.response.WriteResponse.WriteReportView;
import io.ssyncd.ctl.args.RecordKindArgument;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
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
    WriteResponse report = new WriteResponse(response.result());
    if (!report.isDryRun() && !context.isInteractive()) {
      formatLegacyResultLines(report, requestedRecordKinds, response.exitCode())
          .forEach(context::printInLegacyFormat);
    }
    formatReport(report).forEach(context.err()::println);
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
    report.writeReports().forEach(scope -> written.add(scope.recordKind()));
    written.addAll(report.errorCountsByRecordKind().keySet());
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
    if (!report.writeOutcome().equals("partial")) {
      return false;
    }
    if (hasErrorAffectingRecordKind(report, kind)) {
      return false;
    }
    for (WriteReportView scope : report.writeReports()) {
      if (scope.recordKind().equals(kind)
          && (scope.refusedRecordCount().orElse(0) > 0
              || scope.verificationMismatchCount().orElse(0) > 0)) {
        return false;
      }
    }
    return true;
  }

  /**
   * Returns whether the write report contains an error that affects the given record kind. An error
   * that names no record kind affects all kinds. ssyncd 1.0.0 never names the kind in an error.
   */
  private static boolean hasErrorAffectingRecordKind(WriteResponse report, String kind) {
    long attributed = 0;
    for (long count : report.errorCountsByRecordKind().values()) {
      attributed += count;
    }
    return report.errorCountsByRecordKind().containsKey(kind)
        || attributed < report.errors().size();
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
    if (age.toMinutes() < 1) {
      return age.toSeconds() + " s ago";
    }
    return age.toHours() < 1
        ? "%d min %d s ago".formatted(age.toMinutes(), age.toSecondsPart())
        : "%d h %d min ago".formatted(age.toHours(), age.toMinutesPart());
  }

  static List<String> formatReport(WriteResponse report) {
    List<String> lines = new ArrayList<>();
    lines.add(
        String.format(
            "%s%s: log index %d, took %d ms%s",
            report.writeOutcome(),
            report.isDryRun() ? " (dry run: nothing was changed)" : "",
            report.logIndex(),
            report.durationMs(),
            report.usedLocalReplicaWithoutQuorum()
                ? "; the records come from the local replica, which was last known to be up to date"
                    + " "
                    + formatAge(report.localReplicaStalenessMs())
                : ""));
    for (WriteReportView scope : report.writeReports()) {
      lines.add(
          scope.recordKind()
              + " "
              + TerminalEscaper.escape(scope.farmOrTableName())
              + ": "
              + formatRecordCounts(scope, report.isDryRun()));
      for (Map.Entry<String, Long> reason : scope.refusalCountsByReason().entrySet()) {
        boolean expired = reason.getKey().equals("expired");
        lines.add(
            (expired ? "  skipped, " : "  refused, ") + reason.getKey() + ": " + reason.getValue());
      }
      scope.failedRecordExamples().forEach(e -> lines.add("  " + TerminalEscaper.escape(e)));
      appendPlannedChanges(scope, lines);
      scope.notesForOperator().forEach(n -> lines.add("  note: " + TerminalEscaper.escape(n)));
    }
    report.notesForOperator().forEach(n -> lines.add("note: " + TerminalEscaper.escape(n)));
    report.errors().forEach(e -> lines.add("error: " + TerminalEscaper.escape(e)));
    return lines;
  }

  private static String formatRecordCounts(WriteReportView scope, boolean dryRun) {
    return scope.writtenRecordCount().orElse(0)
        + (dryRun ? " to write" : " written")
        + formatCountIfPositive(scope.alreadyPresentRecordCount(), "already present")
        + formatCountIfPositive(scope.removedRecordCount(), dryRun ? "to remove" : "removed")
        + formatCountIfPositive(scope.refusedRecordCount(), "refused")
        + formatCountIfPositive(scope.verificationMismatchCount(), "failed verification")
        + formatCountIfPositive(scope.localOnlyRecordCount(), "found only on this host");
  }

  private static String formatCountIfPositive(OptionalLong count, String label) {
    return count.orElse(0) > 0 ? ", " + count.getAsLong() + " " + label : "";
  }

  /**
   * Appends the changes that a dry run would make. The daemon lists only some of them, so a last
   * line such as "and 5 more" counts the rest.
   */
  private static void appendPlannedChanges(WriteReportView writeReport, List<String> lines) {
    List<String> planned = writeReport.changesPlannedByDryRun();
    planned.forEach(each -> lines.add("  would " + TerminalEscaper.escape(each)));
    long all =
        writeReport.writtenRecordCount().orElse(0)
            + writeReport.removedRecordCount().orElse(0)
            + writeReport.localOnlyRecordCount().orElse(0);
    if (!planned.isEmpty() && all > planned.size()) {
      lines.add("  and " + (all - planned.size()) + " more");
    }
  }
}
