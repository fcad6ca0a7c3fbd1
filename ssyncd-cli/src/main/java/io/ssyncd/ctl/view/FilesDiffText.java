package io.ssyncd.ctl.view;

import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.FilesDiffResponse;
import io.ssyncd.cli.response.FilesDiffResponse.FileDiff;
import io.ssyncd.ctl.terminal.WordWrapper;
import java.util.ArrayList;
import java.util.List;

/**
 * Formats the result of {@code ssyncdctl files diff} like {@code diff -u}, and describes metadata
 * differences in words.
 */
public final class FilesDiffText {
  private FilesDiffText() {}

  public static String format(FilesDiffResponse diff) {
    if (diff.withheld().isEmpty()) {
      return formatDiffsOfChangedFiles(diff);
    }
    String withheld =
        WordWrapper.paragraph(
            "These files were not compared, because this host cannot replicate them: "
                + diff.withheld().get());
    return diff.files().isEmpty() ? withheld : formatDiffsOfChangedFiles(diff) + "\n" + withheld;
  }

  private static String formatDiffsOfChangedFiles(FilesDiffResponse diff) {
    String baseline = diff.against();
    if (diff.files().isEmpty()) {
      return "No differences"
          + (baseline.isEmpty() ? "" : " from " + formatBaseline(baseline))
          + ".\n";
    }
    StringBuilder out = new StringBuilder();
    out.append("- ")
        .append(baseline.isEmpty() ? "(no version has been published)" : formatBaseline(baseline));
    out.append("\n+ this host\n");
    for (FileDiff file : diff.files()) {
      out.append('\n').append(WordWrapper.paragraph(formatFileHeadline(file)));
      for (String line : file.content().lines().orElse(List.of())) {
        // Diff lines are neither wrapped nor truncated, so that they can be copied.
        out.append(TerminalEscaper.escape(line.replace("\t", "    "))).append('\n');
      }
    }
    if (diff.more() > 0) {
      out.append("\nand ").append(diff.more()).append(" more files\n");
    }
    return out.toString();
  }

  private static String formatBaseline(String baseline) {
    return baseline.matches("\\d+") ? "version " + baseline : TerminalEscaper.escape(baseline);
  }

  private static String formatFileHeadline(FileDiff file) {
    List<String> changes = new ArrayList<>();
    for (String field : file.what()) {
      changes.add(
          field.equals("content")
              ? field
              : field
                  + " "
                  + file.before().path(field).asText("-")
                  + " -> "
                  + file.after().path(field).asText("-"));
    }
    String hidden =
        switch (file.content().hidden()) {
          case "" -> "";
          case "private" -> "; private file, content hidden (use --reveal as root)";
          case "binary" -> "; binary file";
          case "large" -> "; too large to show";
          case "elsewhere" ->
              "; content unavailable, because the other member has not published this file";
          default -> "; content omitted, because the output limit was reached";
        };
    return file.path()
        + ": "
        + file.change()
        + (changes.isEmpty() ? "" : ": " + String.join(", ", changes))
        + hidden;
  }
}
