package io.ssyncd.ctl;

import io.ssyncd.cli.Foreign;
import io.ssyncd.cli.PlaceText;
import io.ssyncd.cli.response.DiffResponse;
import io.ssyncd.cli.response.DiffResponse.RecordPair;
import io.ssyncd.cli.response.DiffResponse.ScopeDiff;
import io.ssyncd.cli.response.RecordView;
import java.time.Instant;

/** Formats the result of {@code ssyncdctl diff} as text. */
final class DiffText {
  private DiffText() {}

  static String of(DiffResponse diff) {
    StringBuilder out = new StringBuilder();
    String first = Foreign.shown(diff.firstMember());
    String second = Foreign.shown(diff.secondMember());
    line(
        out,
        "Comparison at log index %d of %s and %s: %s",
        diff.index(),
        first,
        second,
        diff.result());
    line(out, "");
    line(out, "%-8s %-26s %12s %12s  %s", "KIND", FeedsText.HEADING, first, second, "RESULT");
    for (ScopeDiff scope : diff.scopes()) {
      line(
          out,
          "%-8s %-26s %12d %12d  %s",
          scope.kind(),
          Foreign.shown(scope.scope()),
          scope.firstCount(),
          scope.secondCount(),
          scope.result());
    }
    for (String rest : diff.rest()) {
      line(out, "%s", Foreign.shown(rest));
    }
    for (RecordPair record : diff.records()) {
      RecordView one = record.first();
      RecordView two = record.second();
      line(out, "");
      line(out, "%s", where(one.isNull() ? two : one));
      line(out, "  %s: %s", first, what(one));
      line(out, "  %s: %s", second, what(two));
    }
    if (diff.more()) {
      line(out, "");
      line(out, "More records differ. Raise --limit to list them.");
    }
    return out.toString();
  }

  private static String where(RecordView record) {
    String scope = record.kind() + " " + Foreign.shown(record.scope()) + ": ";
    if (!record.hasKey()) {
      return scope + record.address();
    }
    String name = record.hasName() ? ", session " + record.name() : "";
    return scope
        + (record.hasListener() ? Foreign.shown(PlaceText.of(record)) + name + ", " : "")
        + "key "
        + (record.hasVisibleKey() ? Foreign.shown(record.key()) : "(not shown)");
  }

  private static String what(RecordView record) {
    if (record.isNull()) {
      return "-";
    }
    if (record.hasText()) {
      return Foreign.shown(record.text());
    }
    if (record.hasStampsMs()) {
      return "ttl "
          + record.ttl()
          + ", "
          + record.stampsMs().size()
          + " hits, last seen "
          + Instant.ofEpochMilli(record.lastSeenMs());
    }
    return "backend "
        + Foreign.shown(PlaceText.backendOfService(record))
        + ", last access "
        + Instant.ofEpochMilli(record.lastAccessMs());
  }

  private static void line(StringBuilder out, String format, Object... values) {
    out.append(String.format(format, values).stripTrailing()).append('\n');
  }
}
