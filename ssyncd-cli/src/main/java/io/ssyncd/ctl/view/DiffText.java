package io.ssyncd.ctl.view;

import io.ssyncd.cli.SessionLocationText;
import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.DiffResponse;
import io.ssyncd.cli.response.DiffResponse.FarmOrTableDiff;
import io.ssyncd.cli.response.DiffResponse.RecordPair;
import io.ssyncd.cli.response.RecordView;
import java.time.Instant;
import java.util.List;

/** Formats the result of {@code ssyncdctl diff} as text. */
public final class DiffText {
  private DiffText() {}

  public static String format(DiffResponse diff) {
    StringBuilder out = new StringBuilder();
    String first = TerminalEscaper.escape(element(diff.members(), 0, ""));
    String second = TerminalEscaper.escape(element(diff.members(), 1, ""));
    appendLine(
        out,
        "Comparison at log index %d of %s and %s: %s",
        diff.index(),
        first,
        second,
        diff.result());
    appendLine(out, "");
    appendLine(
        out,
        "%-14s %-26s %12s %12s  %s",
        "KIND",
        FarmAndTableStatusText.HEADING,
        first,
        second,
        "RESULT");
    for (FarmOrTableDiff scope : diff.scopes()) {
      appendLine(
          out,
          "%-14s %-26s %12d %12d  %s",
          scope.kind(),
          TerminalEscaper.escape(scope.scope()),
          element(scope.records(), 0, 0L),
          element(scope.records(), 1, 0L),
          scope.result());
    }
    for (String rest : diff.rest()) {
      appendLine(out, "%s", TerminalEscaper.escape(rest));
    }
    for (RecordPair record : diff.records()) {
      appendLine(out, "");
      appendLine(
          out, "%s", formatRecordKey(record.first().or(record::second).orElse(RecordView.NONE)));
      appendLine(
          out, "  %s: %s", first, record.first().map(DiffText::formatRecordValue).orElse("-"));
      appendLine(
          out, "  %s: %s", second, record.second().map(DiffText::formatRecordValue).orElse("-"));
    }
    if (diff.more()) {
      appendLine(out, "");
      appendLine(out, "More records differ. Raise --limit to list them.");
    }
    return out.toString();
  }

  private static String formatRecordKey(RecordView record) {
    String scope = TerminalEscaper.escape(record.label()) + ": ";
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

  private static <T> T element(List<T> list, int index, T ifMissing) {
    return index < list.size() ? list.get(index) : ifMissing;
  }

  private static void appendLine(StringBuilder out, String format, Object... values) {
    out.append(String.format(format, values).stripTrailing()).append('\n');
  }
}
