package io.ssyncd.node.warning;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.stream.Collectors;

/** Generates docs/reference/warnings.md from the {@link WarningCatalogue}. */
public final class WarningsPage {
  /**
   * The shell command that regenerates the warnings page. Run it in the repository's root
   * directory.
   */
  static final String COMMAND =
      "mvn -q test-compile -pl ssyncd-raft && java -cp"
          + " ssyncd-raft/target/classes:ssyncd-raft/target/test-classes"
          + " io.ssyncd.node.warning.WarningsPage docs/reference/warnings.md";

  private static final String INTRODUCTION =
      """
      # Warnings

      `ssyncdctl status` ends with its warnings, grouped by cause. In each group, the line marked `!` is the main warning.
      Lines marked `+` are consequences of the main warning, or other warnings that need the same action. The line marked `->`
      says what to do. Scripts should read `code`,
      `severity` and `fields` from [`-o json`](json.md), because the wording of a message can change in any release.

      | Severity | Exit code of `status` and `health` |
      |---|---|
      | notice | A notice does not change the exit code. |
      | degraded | The exit code is 1, or 2 if the cluster has no quorum. |
      | critical | As for a degraded warning, the exit code is 1, or 2 if the cluster has no quorum. |

      A critical warning means that the member replicates nothing. The status page shows such a warning in red.

      The [status page](../operations/status-page.md) has no password, so it shows only the messages that are marked public
      below. A message marked private could identify a client or reveal a security weakness. In its place, the status page
      shows a generic title, the member's name and the affected component (such as a farm). If a plug-in raises a warning with
      a code that is not listed here, ssyncd treats the warning as degraded and private.

      ## Fields

      All values are strings, and any field can be absent.

      | Field | Warnings | Value |
      |---|---|---|
      """;

  private WarningsPage() {}

  /** Writes the warnings page to the file named by the single argument. */
  public static void main(String[] args) throws IOException {
    if (args.length != 1) {
      throw new IllegalArgumentException("Usage: " + COMMAND);
    }
    Files.writeString(Path.of(args[0]), render());
  }

  static String render() {
    StringBuilder page = new StringBuilder();
    page.append("<!-- Generated from WarningCatalogue.java. Do not edit. To regenerate, run:\n")
        .append(COMMAND)
        .append("\n-->\n")
        .append(INTRODUCTION);
    for (WarningField field : WarningField.values()) {
      appendRow(page, field.key(), formatCodesThatUseField(field), field.description());
    }
    for (WarningTopic topic : WarningTopic.values()) {
      page.append("\n## ")
          .append(topic.heading())
          .append("\n\n| Code | Severity, privacy | Meaning | Action |\n|---|---|---|---|\n");
      for (WarningType entry : WarningCatalogue.all()) {
        if (entry.definition().topic() == topic) {
          String privacy = entry.definition().privacy().name().toLowerCase(Locale.ROOT);
          appendRow(
              page,
              "`" + entry.code() + "`",
              entry.definition().severity().lowerCaseName() + ", " + privacy,
              entry.definition().meaning(),
              entry.definition().remedy());
        }
      }
    }
    return page.toString();
  }

  private static String formatCodesThatUseField(WarningField field) {
    String codes =
        WarningCatalogue.all().stream()
            .filter(entry -> entry.definition().fields().contains(field))
            .map(entry -> "`" + entry.code() + "`")
            .collect(Collectors.joining(", "));
    return codes.isEmpty() ? "any" : codes;
  }

  private static void appendRow(StringBuilder page, String... cells) {
    page.append("| ").append(String.join(" | ", cells)).append(" |\n");
  }
}
