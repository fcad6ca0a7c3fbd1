package io.ssyncd.ctl.view;

import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.DirectoryResponse;
import io.ssyncd.cli.response.DirectoryResponse.Comparison;
import io.ssyncd.cli.response.DirectoryResponse.Difference;
import io.ssyncd.cli.response.DirectoryResponse.ListedFile;
import io.ssyncd.cli.response.DirectoryResponse.Listing;
import io.ssyncd.cli.response.DirectoryResponse.Result;
import io.ssyncd.cli.response.DirectoryStatusResponse;
import io.ssyncd.cli.response.DirectoryStatusResponse.DirectorySummary;
import io.ssyncd.cli.response.DirectoryStatusResponse.DirectoryView;
import io.ssyncd.cli.response.DirectoryStatusResponse.Peer;
import io.ssyncd.ctl.terminal.ColumnFormatter;
import io.ssyncd.ctl.terminal.TimeText;
import io.ssyncd.ctl.terminal.WordWrapper;
import java.time.Duration;
import java.util.List;
import java.util.Locale;

/**
 * Formats the results of the {@code directories} commands. Paths and IDs are never wrapped or
 * abbreviated, because the operator copies them into the next command.
 */
public final class DirectoryText {
  private DirectoryText() {}

  /** Returns a one-sentence summary of a directory, which {@code ssyncdctl status} also shows. */
  static String formatSummary(DirectorySummary set) {
    String toFetch = count(set.toFetch(), "change") + " to fetch";
    String state =
        switch (set.state()) {
          case "current" -> set.failed() == 0 ? "up to date" : "INCOMPLETE";
          case "behind" ->
              "BEHIND by "
                  + seconds(set.lagSeconds())
                  + ", "
                  + (set.toFetch() > 0 ? toFetch : "changes are not yet published");
          case "first-copy" -> "first copy, " + (set.scanning() ? "scanning, " : "") + toFetch;
          case "held" ->
              "HOLDING "
                  + count(
                      set.held(), set.receiveOnly() ? "local change" : "deleted or replaced file");
          case "full" -> "DISK FULL, " + toFetch;
          default -> set.state().replace('-', ' ').toUpperCase(Locale.ROOT);
        };
    return "%s: %s; %s, %s%s"
        .formatted(
            set.name(),
            state,
            count(set.files(), "file"),
            size(set.bytes()),
            set.receiveOnly() ? "; receive-only" : "");
  }

  public static String formatStatus(DirectoryStatusResponse status) {
    List<String> sets = status.sets().stream().map(DirectoryText::formatSet).toList();
    return sets.isEmpty() ? "This member holds no shared directory.\n" : String.join("\n", sets);
  }

  private static String formatSet(DirectoryView set) {
    StringBuilder out = new StringBuilder(WordWrapper.paragraph(formatSummary(set.summary())));
    out.append(line("  Path       ", set.path()));
    out.append(
        labelled(
            "Local",
            count(set.summary().unpublished(), "change")
                + " to publish"
                + (set.summary().scanning() ? "; a full scan is running" : "")));
    out.append(labelled("Received", size(set.fetchedBytes()) + " since the daemon started"));
    long dropped = set.trashDropped();
    out.append(
        labelled(
            "Trash",
            count(set.trashFiles(), "file")
                + ", "
                + size(set.trashBytes())
                + (dropped == 0
                    ? ""
                    : "; " + count(dropped, "file") + " dropped for lack of space")));
    set.peers().forEach(peer -> out.append(labelled("Member", formatPeer(peer))));
    if (!set.reason().isEmpty()) {
      out.append(notice(set.reason()));
    }
    appendAdvice(set.summary(), out);
    if (set.unwatched() > 0) {
      out.append(
          notice(
              "Subdirectories without an inotify watch: %d. They are scanned every minute. Raise the sysctl fs.inotify.max_user_watches."
                  .formatted(set.unwatched())));
    }
    if (set.summary().failed() > 0) {
      out.append(notice("Entries that are not replicated: " + set.summary().failed()));
      set.failures().forEach(each -> out.append(line("    ", each.path() + ": " + each.reason())));
    }
    if (set.open() > 0) {
      out.append(notice("Files that stay open or keep changing: " + set.open()));
      set.openExamples().forEach(path -> out.append(line("    ", path)));
    }
    return out.toString();
  }

  private static void appendAdvice(DirectorySummary set, StringBuilder out) {
    String restore = line("    ssyncdctl directories restore ", set.name());
    if (set.state().equals("marker-missing")) {
      out.append(notice("Mount the directory. If its files are lost, fetch them again with:"));
      out.append(restore);
    } else if (set.held() > 0) {
      if (!set.receiveOnly()) {
        out.append(notice("To delete or replace these files on all members, run:"));
        out.append(line("    ssyncdctl directories confirm ", set.name()));
      }
      out.append(notice("To revert the held changes on this member, run:")).append(restore);
    }
    if (set.conflicts() > 0) {
      out.append(notice(count(set.conflicts(), "file") + " lost a conflict here. See:"));
      out.append(line("    ssyncdctl directories conflicts ", set.name()));
    }
  }

  private static String formatPeer(Peer peer) {
    String state =
        peer.error().isEmpty()
            ? count(peer.toFetch(), "change") + " to read"
            : "FAILING for " + seconds(peer.failingSeconds()) + ": " + peer.error();
    return peer.name()
        + ": "
        + state
        + (peer.settingsDiffer() ? "; its members, receive-only or exclude setting DIFFERS" : "");
  }

  /**
   * @param ifEmpty the sentence to print if no member keeps a matching file
   */
  public static String formatListing(Listing listing, String ifEmpty) {
    List<ListedFile> files = listing.files();
    StringBuilder out = new StringBuilder(files.isEmpty() ? ifEmpty + "\n" : "");
    for (ListedFile file : files) {
      out.append(line("", file.path()));
      out.append(
          line(
              "  ",
              "%s at %s, %s, kept on %s, ID %s"
                  .formatted(
                      file.reason(),
                      TimeText.formatTimestamp(file.keptAt()),
                      size(file.size()),
                      file.member(),
                      file.id())));
    }
    if (listing.truncated()) {
      out.append(notice("More files match. Give a path to narrow the list."));
    }
    return out + formatProblems(listing);
  }

  /**
   * @param noun what the result counts, in the singular
   * @param action what the command did to them, such as "restored"
   */
  public static String formatResult(Result result, String noun, String action) {
    return WordWrapper.paragraph(result.set() + ": " + count(result.count(), noun) + " " + action)
        + formatProblems(result);
  }

  public static String formatRefill(Result result) {
    String fetching = "Missing files are being fetched; see ssyncdctl directories status.";
    return result.count() == 0
        ? WordWrapper.paragraph(result.set() + ": " + fetching) + formatProblems(result)
        : formatResult(result, "local change", "reverted. " + fetching);
  }

  public static String formatComparison(Comparison comparison) {
    List<Difference> differences = comparison.differences();
    String verdict = differences.isEmpty() ? "NOT PROVEN EQUAL" : "DIFFERENT";
    if (comparison.equal()) {
      verdict = comparison.quick() ? "equal; contents were not compared" : "equal";
    }
    StringBuilder out = new StringBuilder(line("", comparison.set() + ": " + verdict));
    comparison
        .entries()
        .forEach((member, number) -> out.append(line("  ", member + ": " + number + " entries")));
    for (Difference each : differences) {
      out.append(line("", each.path()));
      each.members().forEach((member, text) -> out.append(line("  ", member + ": " + text)));
    }
    return out + formatProblems(comparison);
  }

  private static String formatProblems(DirectoryResponse result) {
    return String.join("", result.problems().stream().map(each -> line("! ", each)).toList());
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
