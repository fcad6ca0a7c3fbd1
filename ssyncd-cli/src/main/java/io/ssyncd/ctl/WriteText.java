package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import io.ssyncd.cli.Foreign;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * {@code write} for people: the report, on standard error. Standard output has the old tool's line
 * alone, spelled as it always was because scripts compare it; so there is none on a terminal, nor
 * of a dry run, which the old tool did not know.
 */
final class WriteText {
  /** An age as long as this means that the time was never noted. */
  private static final Duration NEVER = Duration.ofDays(3650);

  private WriteText() {}

  static void print(Answer answer, ArrayNode kinds, CliContext context) {
    JsonNode report = answer.result();
    if (!report.path("dryRun").asBoolean() && !context.isInteractive()) {
      oldLines(report, kinds, answer.exit() == 0).forEach(context::printLegacy);
    }
    report(report).forEach(context.err()::println);
  }

  /** Returns the old tool's line for each kind. */
  static List<String> oldLines(JsonNode report, ArrayNode kinds, boolean succeeded) {
    return written(report, kinds).stream()
        .map(kind -> line(kind, succeeded || isComplete(report, kind)))
        .toList();
  }

  /** What was asked for, and what else {@code all} was here. */
  private static Set<String> written(JsonNode report, ArrayNode kinds) {
    Set<String> written = new LinkedHashSet<>();
    kinds.forEach(kind -> written.add(kind.asText()));
    report.path("scopes").forEach(scope -> written.add(scope.path("kind").asText()));
    report.path("errorsByKind").fieldNames().forEachRemaining(written::add);
    return written;
  }

  private static String line(String kind, boolean good) {
    return switch (kind) {
      case KindWord.HTTP ->
          good ? "http session data written correclty" : "error writing http session data";
      case KindWord.RECENT ->
          "writing data" + (good ? "recent data written correclty" : "error writing recent data");
      default -> good ? kind + " data written" : "error writing " + kind + " data";
    };
  }

  private static boolean isComplete(JsonNode report, String kind) {
    if (!report.path("result").asText().equals("partial")) {
      return false;
    }
    if (hasError(report, kind)) {
      return false;
    }
    for (JsonNode scope : report.path("scopes")) {
      if (scope.path("kind").asText().equals(kind)
          && (scope.path("refused").asLong() > 0 || scope.path("mismatched").asLong() > 0)) {
        return false;
      }
    }
    return true;
  }

  /**
   * An error without a kind, such as a node that is behind, concerns all kinds. A 1.0.0 daemon
   * attributes no error to a kind, so no kind is reported as written beside one that failed.
   */
  private static boolean hasError(JsonNode report, String kind) {
    int attributed = 0;
    for (JsonNode count : report.path("errorsByKind")) {
      attributed += count.asInt();
    }
    return report.path("errorsByKind").has(kind) || attributed < report.path("errors").size();
  }

  /** As people say it; JSON has the milliseconds. */
  private static String age(long ms) {
    Duration age = Duration.ofMillis(ms);
    if (age.compareTo(NEVER) > 0) {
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

  static List<String> report(JsonNode report) {
    List<String> lines = new ArrayList<>();
    lines.add(
        String.format(
            "%s%s: log index %d, took %d ms%s",
            report.path("result").asText(),
            report.path("dryRun").asBoolean() ? " (dry run: nothing was changed)" : "",
            report.path("index").asLong(),
            report.path("durationMs").asLong(),
            report.path("lastKnown").asBoolean()
                ? "; the records come from the local replica, which was last known to be up to date"
                    + " "
                    + age(report.path("stateAgeMs").asLong())
                : ""));
    for (JsonNode scope : report.path("scopes")) {
      lines.add(
          scope.path("kind").asText()
              + " "
              + Foreign.shown(scope.path("scope").asText())
              + ": "
              + counts(scope, report.path("dryRun").asBoolean()));
      for (Map.Entry<String, JsonNode> reason : scope.path("reasons").properties()) {
        boolean expired = reason.getKey().equals("expired");
        lines.add(
            (expired ? "  skipped, " : "  refused, ")
                + reason.getKey()
                + ": "
                + reason.getValue().asLong());
      }
      scope.path("examples").forEach(e -> lines.add("  " + Foreign.shown(e.asText())));
      planned(scope, lines);
      scope.path("notes").forEach(n -> lines.add("  note: " + Foreign.shown(n.asText())));
    }
    report.path("notes").forEach(n -> lines.add("note: " + Foreign.shown(n.asText())));
    report.path("errors").forEach(e -> lines.add("error: " + Foreign.shown(e.asText())));
    return lines;
  }

  private static String counts(JsonNode scope, boolean dryRun) {
    Map<String, String> words = new LinkedHashMap<>();
    words.put("applied", dryRun ? "to write" : "written");
    words.put("unchanged", "already present");
    words.put("removed", dryRun ? "to remove" : "removed");
    words.put("refused", "refused");
    words.put("mismatched", "failed verification");
    words.put("extra", "found only on this host");
    return words.entrySet().stream()
        .filter(each -> each.getKey().equals("applied") || scope.path(each.getKey()).asLong() > 0)
        .map(each -> scope.path(each.getKey()).asLong() + " " + each.getValue())
        .collect(Collectors.joining(", "));
  }

  /** A report names some records of each verb, and counts all of them. */
  private static void planned(JsonNode scope, List<String> lines) {
    JsonNode planned = scope.path("planned");
    planned.forEach(each -> lines.add("  would " + Foreign.shown(each.asText())));
    long all =
        scope.path("applied").asLong()
            + scope.path("removed").asLong()
            + scope.path("extra").asLong();
    if (!planned.isEmpty() && all > planned.size()) {
      lines.add("  and " + (all - planned.size()) + " more");
    }
  }
}
