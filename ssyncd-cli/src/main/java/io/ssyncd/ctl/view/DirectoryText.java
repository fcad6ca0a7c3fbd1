package io.ssyncd.ctl.view;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.DirectoryView;
import io.ssyncd.ctl.terminal.ColumnFormatter;
import io.ssyncd.ctl.terminal.TimeText;
import io.ssyncd.ctl.terminal.WordWrapper;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Formats the results of the {@code directories} commands. Paths and IDs are never wrapped or
 * abbreviated, because the operator copies them into the next command.
 */
public final class DirectoryText {
  private DirectoryText() {}

  /** Returns a one-sentence summary of a directory, which {@code ssyncdctl status} also shows. */
  static String formatSummary(DirectoryView set) {
    String toFetch = count(set.number("toFetch"), "change") + " to fetch";
    String state =
        switch (set.text("state")) {
          case "current" -> set.number("failed") == 0 ? "up to date" : "INCOMPLETE";
          case "behind" ->
              "BEHIND by "
                  + seconds(set.number("lagSeconds"))
                  + ", "
                  + (set.number("toFetch") > 0 ? toFetch : "changes are not yet published");
          case "first-copy" -> "first copy, " + (set.is("scanning") ? "scanning, " : "") + toFetch;
          case "held" ->
              "HOLDING "
                  + count(
                      set.number("held"),
                      set.is("receiveOnly") ? "local change" : "deleted or replaced file");
          case "full" -> "DISK FULL, " + toFetch;
          default -> set.text("state").replace('-', ' ').toUpperCase(Locale.ROOT);
        };
    return "%s: %s; %s, %s%s"
        .formatted(
            set.text("name"),
            state,
            count(set.number("files"), "file"),
            size(set.number("bytes")),
            set.is("receiveOnly") ? "; receive-only" : "");
  }

  public static String formatStatus(JsonNode result) {
    List<String> sets =
        new DirectoryView(result).objects("sets").stream().map(DirectoryText::formatSet).toList();
    return sets.isEmpty() ? "This member holds no shared directory.\n" : String.join("\n", sets);
  }

  private static String formatSet(DirectoryView set) {
    StringBuilder out = new StringBuilder(WordWrapper.wrap("", "  ", formatSummary(set)));
    out.append(line("  Path       ", set.text("path")));
    out.append(
        labelled(
            "Local",
            count(set.number("unpublished"), "change")
                + " to publish"
                + (set.is("scanning") ? "; a full scan is running" : "")));
    out.append(
        labelled("Received", size(set.number("fetchedBytes")) + " since the daemon started"));
    long dropped = set.number("trashDropped");
    out.append(
        labelled(
            "Trash",
            count(set.number("trashFiles"), "file")
                + ", "
                + size(set.number("trashBytes"))
                + (dropped == 0
                    ? ""
                    : "; " + count(dropped, "file") + " dropped for lack of space")));
    set.objects("peers").forEach(peer -> out.append(labelled("Member", formatPeer(peer))));
    if (!set.text("reason").isEmpty()) {
      out.append(notice(set.text("reason")));
    }
    appendAdvice(set, out);
    if (set.number("unwatched") > 0) {
      out.append(
          notice(
              "Subdirectories without an inotify watch: %d. They are scanned every minute. Raise the sysctl fs.inotify.max_user_watches."
                  .formatted(set.number("unwatched"))));
    }
    if (set.number("failed") > 0) {
      out.append(notice("Entries that are not replicated: " + set.number("failed")));
      set.objects("failures")
          .forEach(
              each -> out.append(line("    ", each.text("path") + ": " + each.text("reason"))));
    }
    if (set.number("open") > 0) {
      out.append(notice("Files that stay open or keep changing: " + set.number("open")));
      set.texts("openExamples").forEach(path -> out.append(line("    ", path)));
    }
    return out.toString();
  }

  private static void appendAdvice(DirectoryView set, StringBuilder out) {
    String restore = line("    ssyncdctl directories restore ", set.text("name"));
    if (set.text("state").equals("marker-missing")) {
      out.append(notice("Mount the directory. If its files are lost, fetch them again with:"));
      out.append(restore);
    } else if (set.number("held") > 0) {
      if (!set.is("receiveOnly")) {
        out.append(notice("To delete or replace these files on all members, run:"));
        out.append(line("    ssyncdctl directories confirm ", set.text("name")));
      }
      out.append(notice("To revert the held changes on this member, run:")).append(restore);
    }
    if (set.number("conflicts") > 0) {
      out.append(notice(count(set.number("conflicts"), "file") + " lost a conflict here. See:"));
      out.append(line("    ssyncdctl directories conflicts ", set.text("name")));
    }
  }

  private static String formatPeer(DirectoryView peer) {
    String state =
        peer.text("error").isEmpty()
            ? count(peer.number("toFetch"), "change") + " to read"
            : "FAILING for " + seconds(peer.number("failingSeconds")) + ": " + peer.text("error");
    return peer.text("name")
        + ": "
        + state
        + (peer.is("settingsDiffer")
            ? "; its members, receive-only or exclude setting DIFFERS"
            : "");
  }

  /**
   * @param ifEmpty the sentence to print if no member keeps a matching file
   */
  public static String formatListing(JsonNode result, String ifEmpty) {
    DirectoryView listing = new DirectoryView(result);
    List<DirectoryView> files = listing.objects("files");
    StringBuilder out = new StringBuilder(files.isEmpty() ? ifEmpty + "\n" : "");
    for (DirectoryView file : files) {
      out.append(line("", file.text("path")));
      out.append(
          line(
              "  ",
              "%s at %s, %s, kept on %s, ID %s"
                  .formatted(
                      file.text("reason"),
                      TimeText.formatTimestamp(file.text("keptAt")),
                      size(file.number("size")),
                      file.text("member"),
                      file.text("id"))));
    }
    if (listing.is("truncated")) {
      out.append(notice("More files match. Give a path to narrow the list."));
    }
    return out + formatProblems(listing);
  }

  /**
   * @param noun what the result counts, in the singular
   * @param action what the command did to them, such as "restored"
   */
  public static String formatResult(JsonNode json, String noun, String action) {
    DirectoryView result = new DirectoryView(json);
    return WordWrapper.wrap(
            "",
            "  ",
            result.text("set") + ": " + count(result.number("count"), noun) + " " + action)
        + formatProblems(result);
  }

  public static String formatRefill(JsonNode json) {
    DirectoryView result = new DirectoryView(json);
    String fetching = "Missing files are being fetched; see ssyncdctl directories status.";
    return result.number("count") == 0
        ? WordWrapper.wrap("", "  ", result.text("set") + ": " + fetching) + formatProblems(result)
        : formatResult(json, "local change", "reverted. " + fetching);
  }

  public static String formatComparison(JsonNode result) {
    DirectoryView comparison = new DirectoryView(result);
    List<DirectoryView> differences = comparison.objects("differences");
    Map<String, String> entries = comparison.textsByMember("entries");
    String verdict = differences.isEmpty() ? "NOT PROVEN EQUAL" : "DIFFERENT";
    if (comparison.is("equal")) {
      verdict = comparison.is("quick") ? "equal; contents were not compared" : "equal";
    }
    StringBuilder out = new StringBuilder(line("", comparison.text("set") + ": " + verdict));
    entries.forEach(
        (member, number) -> out.append(line("  ", member + ": " + number + " entries")));
    for (DirectoryView each : differences) {
      out.append(line("", each.text("path")));
      each.textsByMember("members")
          .forEach((member, text) -> out.append(line("  ", member + ": " + text)));
    }
    return out + formatProblems(comparison);
  }

  private static String formatProblems(DirectoryView result) {
    return String.join(
        "", result.texts("problems").stream().map(each -> line("! ", each)).toList());
  }

  private static String line(String prefix, String text) {
    return prefix + TerminalEscaper.escape(text) + "\n";
  }

  private static String labelled(String label, String text) {
    return WordWrapper.wrap("  " + ColumnFormatter.alignLeft(label, 11), " ".repeat(13), text);
  }

  private static String notice(String text) {
    return WordWrapper.wrap("! ", "  ", text);
  }

  private static String seconds(long seconds) {
    return TimeText.formatDuration(Duration.ofSeconds(seconds));
  }

  private static String count(long number, String noun) {
    return String.format(Locale.ROOT, "%,d %s%s", number, noun, number == 1 ? "" : "s");
  }

  private static String size(long bytes) {
    int power = (Long.SIZE - 1 - Long.numberOfLeadingZeros(bytes | 1)) / 10;
    return power == 0
        ? bytes + " B"
        : String.format(
            Locale.ROOT, "%.1f %ciB", bytes / Math.pow(1024, power), "KMGTPE".charAt(power - 1));
  }
}
