package io.ssyncd.ctl.view;

import io.ssyncd.cli.SessionLocationText;
import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.DiffResponse;
import io.ssyncd.cli.response.DiffResponse.FarmOrTableDiff;
import io.ssyncd.cli.response.DiffResponse.RecordPair;
import io.ssyncd.cli.response.RecordView;
import java.time.Instant;

/** Formats the result of {@code ssyncdctl diff} as text. */
public final class DiffText {
  private DiffText() {}

  public static String format(DiffResponse diff) {
    StringBuilder out = new StringBuilder();
    String first = TerminalEscaper.escape(diff.firstMember());
    String second = TerminalEscaper.escape(diff.secondMember());
    appendLine(
        out,
        "Comparison at log index %d of %s and %s: %s",
        diff.comparedAtLogIndex(),
        first,
        second,
        diff.overallComparisonResult());
    appendLine(out, "");
    appendLine(
        out,
        "%-14s %-26s %12s %12s  %s",
        "KIND",
        FarmAndTableStatusText.HEADING,
        first,
        second,
        "RESULT");
    for (FarmOrTableDiff scope : diff.diffsPerFarmOrTable()) {
      appendLine(
          out,
          "%-14s %-26s %12d %12d  %s",
          scope.kind(),
          TerminalEscaper.escape(scope.scope()),
          scope.recordCountOnFirstMember(),
          scope.recordCountOnSecondMember(),
          scope.comparisonResult());
    }
    for (String rest : diff.metadataDifferences()) {
      appendLine(out, "%s", TerminalEscaper.escape(rest));
    }
    for (RecordPair record : diff.differingRecords()) {
      RecordView one = record.recordOnFirstMember();
      RecordView two = record.recordOnSecondMember();
      appendLine(out, "");
      appendLine(out, "%s", formatRecordKey(one.isRecordMissing() ? two : one));
      appendLine(out, "  %s: %s", first, formatRecordValue(one));
      appendLine(out, "  %s: %s", second, formatRecordValue(two));
    }
    if (diff.hasMoreDifferingRecords()) {
      appendLine(out, "");
      appendLine(out, "More records differ. Raise --limit to list them.");
    }
    return out.toString();
  }

  private static String formatRecordKey(RecordView record) {
    String scope = record.kind() + " " + TerminalEscaper.escape(record.scope()) + ": ";
    if (!record.hasKey()) {
      return scope + record.backendOrClientAddress();
    }
    String name = record.hasAliasForHiddenKey() ? ", session " + record.keyAlias() : "";
    return scope
        + (record.hasListener()
            ? TerminalEscaper.escape(SessionLocationText.describeListenerAndService(record))
                + name
                + ", "
            : "")
        + "key "
        + (record.hasVisibleKey() ? TerminalEscaper.escape(record.key()) : "(not shown)");
  }

  private static String formatRecordValue(RecordView record) {
    if (record.isRecordMissing()) {
      return "-";
    }
    if (record.hasFormattedValue()) {
      return TerminalEscaper.escape(record.formattedValue());
    }
    if (record.hasPacketTimestamps()) {
      return "ttl "
          + record.packetTtl()
          + ", "
          + record.packetTimestampsMs().size()
          + " hits, last seen "
          + Instant.ofEpochMilli(record.lastSeenMs());
    }
    return "backend "
        + TerminalEscaper.escape(SessionLocationText.backendLabelWithAvailability(record))
        + ", last access "
        + Instant.ofEpochMilli(record.lastAccessMs());
  }

  private static void appendLine(StringBuilder out, String format, Object... values) {
    out.append(String.format(format, values).stripTrailing()).append('\n');
  }
}
