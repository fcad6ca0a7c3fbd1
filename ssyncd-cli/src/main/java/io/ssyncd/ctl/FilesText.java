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
                "  on its way: ",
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
    return out.length() == 0 ? "no sets are configured\n" : out.toString();
  }

  private static boolean isLive(JsonNode version) {
    return version.path("state").asText().equals("live");
  }

  private static String headline(JsonNode set) {
    String name = set.path("name").asText() + ", " + set.path("path").asText() + ": ";
    if (!set.path("current").isObject()) {
      return name
          + "NO VERSION YET. On the member whose files are right: ssyncdctl files write "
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
        + " of "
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
            Grid.left("READ", 12));
    for (JsonNode member : set.path("members")) {
      boolean there = member.path("reachable").asBoolean();
      grid.row(
          member.path("name").asText(),
          !there ? "no answer" : member.path("equal").asBoolean() ? "yes" : "NO",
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
          case "live" -> version + " is live on all members that answer";
          case "unchanged" -> "nothing differs from " + version + ", which is live";
          case "dry-run" -> "all members that answer would take it; nothing has changed";
          case "last-known" -> version + " is on this host now; the others were not asked";
          case "back" ->
              "TAKEN BACK"
                  + because
                  + (end.path("base").asLong() == 0
                      ? ". There is none before it: its files stay, and what they replaced on other"
                          + " members is in .ssyncd/aside"
                      : ". Members go back to the version before, as files status shows; edits of"
                          + " its author are put aside");
          default -> "REFUSED" + because + ". No member's live files have changed";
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
                  : copies + " dismissed, and kept in .ssyncd/aside for now"));
    }
    return out.isEmpty()
        ? Prose.of("", "  ", "No member reports copies of " + result.path("set").asText() + ".")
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
      out.append("and ").append(rows - MOST_ROWS).append(" older ones: -o json has all\n");
    }
    return rows == 0 ? "no version that is kept\n" : out.toString();
  }

  private static String became(JsonNode version, long current) {
    if (version.path("number").asLong() == current) {
      return "LIVE";
    }
    return switch (version.path("state").asText()) {
      case "staged" -> "is being checked";
      case "live" -> "members reload it";
      case "back" -> "taken back";
      case "dropped" -> version.path("why").asText("").isEmpty() ? "dry run" : "refused";
      default -> "was live";
    };
  }
}
