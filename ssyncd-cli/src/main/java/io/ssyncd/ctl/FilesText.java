package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Instant;

/** File sets for people, in 80 columns. */
final class FilesText {
  private static final int MOST_ROWS = 40;

  private FilesText() {}

  /** {@code files status}. */
  static String status(JsonNode status, Instant now) {
    StringBuilder out = new StringBuilder();
    for (JsonNode set : status.path("sets")) {
      out.append(out.length() == 0 ? "" : "\n");
      out.append(Prose.of("", "  ", headline(set)));
      if (set.path("coming").isObject()) {
        JsonNode coming = set.path("coming");
        out.append(
            Prose.of(
                "  in progress: ",
                "  ",
                "version "
                    + version(coming)
                    + (isLive(coming) ? ", reloading" : ", being checked")));
      }
      out.append('\n').append(members(set, now));
      for (JsonNode member : set.path("members")) {
        if (!member.path("text").asText().isEmpty()) {
          out.append(
              Prose.of(
                  "! " + Columns.name(member.path("name").asText()) + ": ",
                  "  ",
                  member.path("text").asText()));
        }
      }
    }
    return out.length() == 0 ? "No file sets are configured.\n" : out.toString();
  }

  private static boolean isLive(JsonNode version) {
    return version.path("state").asText().equals("live");
  }

  private static String headline(JsonNode set) {
    String name = set.path("name").asText() + ", " + set.path("path").asText() + ": ";
    if (!set.path("current").isObject()) {
      return name
          + "NO VERSION YET. On the member that has the correct files, run ssyncdctl files write "
          + set.path("name").asText();
    }
    return name
        + (set.path("equal").asBoolean() ? "all equal" : "NOT EQUAL")
        + ", version "
        + version(set.path("current"));
  }

  private static String version(JsonNode version) {
    String note = version.path("note").asText();
    return version.path("number").asLong()
        + " from "
        + version.path("author").asText()
        + " at "
        + Ages.second(version.path("at"))
        + (note.isEmpty() ? "" : " (" + note + ")");
  }

  private static Grid members(JsonNode set, Instant now) {
    Grid grid =
        Grid.of(
            Grid.left("MEMBER", 20),
            Grid.left("EQUAL", 10),
            Grid.right("VERSION", 12),
            Grid.left("DIGEST", 12),
            Grid.left("LAST SCAN", 12));
    for (JsonNode member : set.path("members")) {
      boolean there = member.path("reachable").asBoolean();
      grid.row(
          member.path("name").asText(),
          !there ? "unknown" : member.path("equal").asBoolean() ? "yes" : "NO",
          member.path("number").asLong() == 0 ? "-" : member.path("number").asText(),
          member.path("digest").asText("-").replaceFirst("^(.{12}).*", "$1"),
          Ages.ago(member.path("readAt"), now));
    }
    return grid;
  }

  /** {@code files write} and {@code files restore}. */
  static String published(JsonNode end) {
    String version = "version " + end.path("number").asLong() + " of " + end.path("set").asText();
    String why = end.path("why").asText("");
    String because = why.isEmpty() ? "" : ": " + why.replaceFirst("\\.$", "");
    return Prose.of(
        "",
        "  ",
        switch (end.path("result").asText()) {
          case "live" -> "Published: " + version + " is in use on all reachable members.";
          case "unchanged" ->
              "No changes: the files are equal to " + version + ", which is already in use.";
          case "dry-run" ->
              "Dry run: all reachable members would accept the files. Nothing has changed.";
          case "last-known" -> "Restored " + version + " on this host only.";
          case "back" ->
              "ROLLED BACK"
                  + because
                  + (end.path("base").asLong() == 0
                      ? ". No earlier version exists, so the new files stay in place. Each other"
                          + " member has saved its previous files in .ssyncd/aside."
                      : ". The members return to the previous version; check with ssyncdctl files"
                          + " status. The rejected edits are kept as conflict copies.");
          default -> "REFUSED" + because + ". No member's live files have changed.";
        });
  }

  /** {@code files dismiss}. */
  static String dismissed(JsonNode result) {
    StringBuilder out = new StringBuilder();
    for (JsonNode member : result.path("members")) {
      int count = member.path("copies").asInt();
      String copies =
          member.path("name").asText() + ": " + count + (count == 1 ? " copy" : " copies");
      out.append(
          Prose.of(
              "",
              "  ",
              member.hasNonNull("error")
                  ? copies + " NOT dismissed: " + member.path("error").asText()
                  : copies
                      + " dismissed; the files stay in .ssyncd/aside until ssyncd deletes them as"
                      + " the oldest copies"));
    }
    return out.isEmpty()
        ? Prose.of(
            "", "  ", "No member reports conflict copies of " + result.path("set").asText() + ".")
        : out.toString();
  }

  /** {@code files history}. */
  static String history(JsonNode history) {
    long current = history.path("current").asLong();
    StringBuilder out = new StringBuilder();
    int rows = 0;
    for (JsonNode version : history.path("versions")) {
      if (rows++ < MOST_ROWS) {
        String note = version.path("note").asText();
        String why = version.path("why").asText("");
        out.append(
            Prose.of(
                Columns.right(version.path("number").asText(), 10)
                    + "  "
                    + Ages.second(version.path("at"))
                    + "  "
                    + Columns.left(version.path("author").asText(), 12)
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

  private static String became(JsonNode version, long current) {
    if (version.path("number").asLong() == current) {
      return "LIVE";
    }
    return switch (version.path("state").asText()) {
      case "staged" -> "being checked";
      case "live" -> "being reloaded";
      case "back" -> "rolled back";
      case "dropped" -> version.path("why").asText("").isEmpty() ? "dry run" : "refused";
      default -> "was live";
    };
  }
}
