package io.ssyncd.ctl.view;

import io.ssyncd.cli.response.FileSetVersionView;
import io.ssyncd.cli.response.FilesDismissResponse;
import io.ssyncd.cli.response.FilesDismissResponse.MemberDismissResult;
import io.ssyncd.cli.response.FilesHistoryResponse;
import io.ssyncd.cli.response.FilesPublishResponse;
import io.ssyncd.cli.response.FilesStatusResponse;
import io.ssyncd.cli.response.FilesStatusResponse.FileSetStatusView;
import io.ssyncd.cli.response.FilesStatusResponse.MemberFileSetView;
import io.ssyncd.ctl.terminal.ColumnFormatter;
import io.ssyncd.ctl.terminal.TextGrid;
import io.ssyncd.ctl.terminal.TimeText;
import io.ssyncd.ctl.terminal.WordWrapper;
import java.time.Instant;

/** Formats the results of the file set commands as text for an 80-column terminal. */
public final class FileSetText {
  private static final int MAX_ROWS = 40;

  private FileSetText() {}

  public static String formatStatus(FilesStatusResponse status, Instant now) {
    StringBuilder out = new StringBuilder();
    for (FileSetStatusView set : status.sets()) {
      out.append(out.length() == 0 ? "" : "\n");
      out.append(WordWrapper.paragraph(formatHeadline(set)));
      if (set.coming().isPresent()) {
        FileSetVersionView pending = set.coming().get();
        out.append(
            WordWrapper.wrap(
                "  in progress: ",
                "  ",
                "version "
                    + formatVersion(pending)
                    + (isLive(pending) ? ", reloading" : ", being checked")));
      }
      out.append('\n').append(memberTable(set, now));
      for (MemberFileSetView member : set.members()) {
        if (!member.text().isEmpty()) {
          out.append(
              WordWrapper.wrap(
                  "! " + ColumnFormatter.abbreviateName(member.name()) + ": ",
                  "  ",
                  member.text()));
        }
      }
    }
    return out.length() == 0 ? "No file sets are configured.\n" : out.toString();
  }

  private static boolean isLive(FileSetVersionView version) {
    return version.state().equals("live");
  }

  private static String formatHeadline(FileSetStatusView fileSet) {
    String name = fileSet.name() + ", " + fileSet.path() + ": ";
    if (fileSet.current().isEmpty()) {
      return name
          + "NO VERSION YET. On the member that has the correct files, run ssyncdctl files write "
          + fileSet.name();
    }
    return name
        + (fileSet.equal() ? "all equal" : "NOT EQUAL")
        + ", version "
        + formatVersion(fileSet.current().get());
  }

  private static String formatVersion(FileSetVersionView version) {
    String note = version.note();
    return version.number()
        + " from "
        + version.author()
        + " at "
        + TimeText.formatTimestamp(version.at())
        + (note.isEmpty() ? "" : " (" + note + ")");
  }

  private static TextGrid memberTable(FileSetStatusView fileSet, Instant now) {
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftAlignedColumn("MEMBER", 20),
            TextGrid.leftAlignedColumn("EQUAL", 10),
            TextGrid.rightAlignedColumn("VERSION", 12),
            TextGrid.leftAlignedColumn("DIGEST", 12),
            TextGrid.leftAlignedColumn("LAST SCAN", 12));
    for (MemberFileSetView member : fileSet.members()) {
      boolean reachable = member.reachable();
      grid.addRow(
          member.name(),
          !reachable ? "unknown" : member.equal() ? "yes" : "NO",
          member.number() == 0 ? "-" : Long.toString(member.number()),
          member.digest().orElse("-").replaceFirst("^(.{12}).*", "$1"),
          TimeText.formatAgo(member.readAt().orElse(""), now));
    }
    return grid;
  }

  /** Formats the result of {@code ssyncdctl files write} or {@code files restore}. */
  public static String formatPublishResult(FilesPublishResponse result) {
    String version = "version " + result.published().number() + " of " + result.set();
    String reason = result.published().why().orElse("");
    String because = reason.isEmpty() ? "" : ": " + reason.replaceFirst("\\.$", "");
    return WordWrapper.paragraph(
        switch (result.result()) {
          case "live" -> "Published: " + version + " is in use on all reachable members.";
          case "unchanged" ->
              "No changes: the files are equal to " + version + ", which is already in use.";
          case "dry-run" ->
              "Dry run: all reachable members would accept the files. Nothing has changed.";
          case "last-known" -> "Restored " + version + " on this host only.";
          case "back" ->
              "ROLLED BACK"
                  + because
                  + (result.published().base() == 0
                      ? ". No earlier version exists, so the new files stay in place. Each other"
                          + " member has saved its previous files in .ssyncd/aside."
                      : ". The members return to the previous version; check with ssyncdctl files"
                          + " status. The rejected edits are kept as conflict copies.");
          default -> "REFUSED" + because + ". No member's live files have changed.";
        });
  }

  public static String formatDismissResult(FilesDismissResponse result) {
    StringBuilder out = new StringBuilder();
    for (MemberDismissResult member : result.members()) {
      int count = member.copies();
      String copies = member.name() + ": " + count + (count == 1 ? " copy" : " copies");
      out.append(
          WordWrapper.paragraph(
              member.error().isPresent()
                  ? copies + " NOT dismissed: " + member.error().get()
                  : copies
                      + " dismissed; the files stay in .ssyncd/aside until ssyncd deletes them as"
                      + " the oldest copies"));
    }
    return out.isEmpty()
        ? WordWrapper.paragraph("No member reports conflict copies of " + result.set() + ".")
        : out.toString();
  }

  public static String formatHistory(FilesHistoryResponse history) {
    long current = history.current().orElse(0L);
    StringBuilder out = new StringBuilder();
    int rows = history.versions().size();
    for (FileSetVersionView version : history.versions().stream().limit(MAX_ROWS).toList()) {
      String note = version.note();
      String reason = version.why().orElse("");
      out.append(
          WordWrapper.wrap(
              ColumnFormatter.alignRight(Long.toString(version.number()), 10)
                  + "  "
                  + TimeText.formatTimestamp(version.at())
                  + "  "
                  + ColumnFormatter.alignLeft(version.author(), 12)
                  + " ",
              " ".repeat(14),
              formatVersionState(version, current)
                  + (note.isEmpty() ? "" : "; " + note)
                  + (reason.isEmpty() ? "" : ": " + reason)));
    }
    if (rows > MAX_ROWS) {
      out.append("and ")
          .append(rows - MAX_ROWS)
          .append(" older versions; use -o json to list all\n");
    }
    return rows == 0 ? "No stored version of the file set was found.\n" : out.toString();
  }

  private static String formatVersionState(FileSetVersionView version, long currentVersionNumber) {
    if (version.number() == currentVersionNumber) {
      return "LIVE";
    }
    return switch (version.state()) {
      case "staged" -> "being checked";
      case "live" -> "being reloaded";
      case "back" -> "rolled back";
      case "dropped" -> version.why().orElse("").isEmpty() ? "dry run" : "refused";
      default -> "was live";
    };
  }
}
