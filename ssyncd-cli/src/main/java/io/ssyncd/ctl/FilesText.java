package io.ssyncd.ctl;

import io.ssyncd.cli.response.FileSetVersion;
import io.ssyncd.cli.response.FilesDismissResponse;
import io.ssyncd.cli.response.FilesDismissResponse.Dismissal;
import io.ssyncd.cli.response.FilesHistoryResponse;
import io.ssyncd.cli.response.FilesPublishResponse;
import io.ssyncd.cli.response.FilesStatusResponse;
import io.ssyncd.cli.response.FilesStatusResponse.FileSetStatus;
import io.ssyncd.cli.response.FilesStatusResponse.MemberFiles;
import java.time.Instant;

/** Formats the results of the file set commands as text for an 80-column terminal. */
final class FilesText {
  private static final int MOST_ROWS = 40;

  private FilesText() {}

  /** Formats the output of {@code ssyncdctl files status}. */
  static String status(FilesStatusResponse status, Instant now) {
    StringBuilder out = new StringBuilder();
    for (FileSetStatus set : status.sets()) {
      out.append(out.length() == 0 ? "" : "\n");
      out.append(Prose.of("", "  ", headline(set)));
      if (set.hasComing()) {
        FileSetVersion coming = set.coming();
        out.append(
            Prose.of(
                "  in progress: ",
                "  ",
                "version "
                    + version(coming)
                    + (isLive(coming) ? ", reloading" : ", being checked")));
      }
      out.append('\n').append(members(set, now));
      for (MemberFiles member : set.members()) {
        if (!member.text().isEmpty()) {
          out.append(Prose.of("! " + Columns.name(member.name()) + ": ", "  ", member.text()));
        }
      }
    }
    return out.length() == 0 ? "No file sets are configured.\n" : out.toString();
  }

  private static boolean isLive(FileSetVersion version) {
    return version.state().equals("live");
  }

  private static String headline(FileSetStatus set) {
    String name = set.name() + ", " + set.path() + ": ";
    if (!set.hasCurrent()) {
      return name
          + "NO VERSION YET. On the member that has the correct files, run ssyncdctl files write "
          + set.name();
    }
    return name + (set.equal() ? "all equal" : "NOT EQUAL") + ", version " + version(set.current());
  }

  private static String version(FileSetVersion version) {
    String note = version.note();
    return version.number()
        + " from "
        + version.author()
        + " at "
        + Ages.second(version.at())
        + (note.isEmpty() ? "" : " (" + note + ")");
  }

  private static Grid members(FileSetStatus set, Instant now) {
    Grid grid =
        Grid.of(
            Grid.left("MEMBER", 20),
            Grid.left("EQUAL", 10),
            Grid.right("VERSION", 12),
            Grid.left("DIGEST", 12),
            Grid.left("LAST SCAN", 12));
    for (MemberFiles member : set.members()) {
      boolean there = member.reachable();
      grid.row(
          member.name(),
          !there ? "unknown" : member.equal() ? "yes" : "NO",
          member.number() == 0 ? "-" : Long.toString(member.number()),
          member.digest().replaceFirst("^(.{12}).*", "$1"),
          Ages.ago(member.readAt(), now));
    }
    return grid;
  }

  /** Formats the result of {@code ssyncdctl files write} or {@code files restore}. */
  static String published(FilesPublishResponse end) {
    String version = "version " + end.number() + " of " + end.set();
    String why = end.why();
    String because = why.isEmpty() ? "" : ": " + why.replaceFirst("\\.$", "");
    return Prose.of(
        "",
        "  ",
        switch (end.result()) {
          case "live" -> "Published: " + version + " is in use on all reachable members.";
          case "unchanged" ->
              "No changes: the files are equal to " + version + ", which is already in use.";
          case "dry-run" ->
              "Dry run: all reachable members would accept the files. Nothing has changed.";
          case "last-known" -> "Restored " + version + " on this host only.";
          case "back" ->
              "ROLLED BACK"
                  + because
                  + (end.base() == 0
                      ? ". No earlier version exists, so the new files stay in place. Each other"
                          + " member has saved its previous files in .ssyncd/aside."
                      : ". The members return to the previous version; check with ssyncdctl files"
                          + " status. The rejected edits are kept as conflict copies.");
          default -> "REFUSED" + because + ". No member's live files have changed.";
        });
  }

  /** Formats the output of {@code ssyncdctl files dismiss}. */
  static String dismissed(FilesDismissResponse result) {
    StringBuilder out = new StringBuilder();
    for (Dismissal member : result.members()) {
      int count = member.copies();
      String copies = member.name() + ": " + count + (count == 1 ? " copy" : " copies");
      out.append(
          Prose.of(
              "",
              "  ",
              member.hasError()
                  ? copies + " NOT dismissed: " + member.error()
                  : copies
                      + " dismissed; the files stay in .ssyncd/aside until ssyncd deletes them as"
                      + " the oldest copies"));
    }
    return out.isEmpty()
        ? Prose.of("", "  ", "No member reports conflict copies of " + result.set() + ".")
        : out.toString();
  }

  /** Formats the output of {@code ssyncdctl files history}. */
  static String history(FilesHistoryResponse history) {
    long current = history.current();
    StringBuilder out = new StringBuilder();
    int rows = 0;
    for (FileSetVersion version : history.versions()) {
      if (rows++ < MOST_ROWS) {
        String note = version.note();
        String why = version.why();
        out.append(
            Prose.of(
                Columns.right(version.numberText(), 10)
                    + "  "
                    + Ages.second(version.at())
                    + "  "
                    + Columns.left(version.author(), 12)
                    + " ",
                " ".repeat(14),
                became(version, current)
                    + (note.isEmpty() ? "" : "; " + note)
                    + (why.isEmpty() ? "" : ": " + why)));
      }
    }
    if (rows > MOST_ROWS) {
      out.append("and ")
          .append(rows - MOST_ROWS)
          .append(" older versions; use -o json to list all\n");
    }
    return rows == 0 ? "No stored version of the file set was found.\n" : out.toString();
  }

  private static String became(FileSetVersion version, long current) {
    if (version.number() == current) {
      return "LIVE";
    }
    return switch (version.state()) {
      case "staged" -> "being checked";
      case "live" -> "being reloaded";
      case "back" -> "rolled back";
      case "dropped" -> version.why().isEmpty() ? "dry run" : "refused";
      default -> "was live";
    };
  }
}
