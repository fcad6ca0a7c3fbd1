package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.RecordResponses.Counter;
import io.ssyncd.cli.response.RecordResponses.FindResponse;
import io.ssyncd.cli.response.RecordResponses.LogPosition;
import io.ssyncd.cli.response.RecordResponses.LogRange;
import io.ssyncd.cli.response.RecordResponses.Match;
import io.ssyncd.ctl.args.RecordFilterOptions;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.terminal.TimeText;
import io.ssyncd.ctl.terminal.WordWrapper;
import io.ssyncd.ctl.view.RecordText;
import io.ssyncd.daemon.control.api.ExitCode;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Implements {@code ssyncdctl find}, which shows the backend to which a client is assigned. */
@Command(
    name = "find",
    description = {
      "Shows which backend a client is assigned to, and since when.",
      "The output names the farm, table or map, and the log entry that created the record. For a"
          + " summed table, it shows the count on each balancer."
    },
    footer = {
      "",
      "KEY is a session key, or the hidden-... alias from ssyncdctl show.",
      "Write non-printable bytes as \\xNN. Secret keys are never printed. Only root and",
      "the group in control.secrets can search by a secret session key.",
      "",
      "Examples:",
      "  ssyncdctl find 10.0.0.7                find a client by its address",
      "  ssyncdctl find --kind haproxy abc123   find a session by its cookie",
      "",
      "Exit codes: 0 found; 1 not found; 65 no such stick table; 75 the Raft log",
      "cannot be read, or this member was removed; 77 not found, but secret session",
      "keys were not searched because you lack permission."
    })
public final class FindCommand extends BaseCommand {
  @Mixin private RecordFilterOptions filterOptions = new RecordFilterOptions();

  @Parameters(
      index = "0",
      paramLabel = "KEY|ADDRESS",
      description = "The session key or client address to search for.")
  private String searchTerm = "";

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request = CliContext.newRequest("find").put("who", searchTerm);
    filterOptions.addToRequest(request);
    DaemonResponse response = context.sendLongRunningRequest(request, "reading the Raft log");
    context.warnIfReplicaMayBeBehind(response);
    context.warnIfSecretSessionKeysSkipped(response.result());
    if (context.isJsonOutput()) {
      context.printJson(response.result());
    } else if (response.exitCode() == ExitCode.NOT_FOUND) {
      context.printNotice("ssyncdctl: No record matches that key or address.");
    } else if (response.exitCode() == ExitCode.OK) {
      context.printUtf8(formatMatches(response.as(FindResponse.class)));
    }
    return response.exitCode();
  }

  public static String formatMatches(FindResponse searchResponse) {
    StringBuilder out = new StringBuilder();
    for (Match match : searchResponse.matches()) {
      out.append(out.length() == 0 ? "" : "\n");
      out.append(WordWrapper.paragraph(RecordText.describeLocationAndKey(match.record())));
      out.append(WordWrapper.wrap("  ", "    ", RecordText.describeValue(match.record())));
      out.append(
          WordWrapper.wrap(
              "  ", "    ", formatBackendAssignmentHistory(match, searchResponse.log())));
    }
    String heading = "";
    for (Counter counter : searchResponse.counters()) {
      if (!heading.equals(RecordText.describeLocationAndKey(counter.record()))) {
        heading = RecordText.describeLocationAndKey(counter.record());
        out.append(out.length() == 0 ? "" : "\n").append(WordWrapper.paragraph(heading));
      }
      String count = "on " + counter.member() + ": " + RecordText.describeValue(counter.record());
      out.append(WordWrapper.wrap("  ", "    ", count));
    }
    if (searchResponse.more()) {
      out.append("\nMore records match. Narrow the search with --kind or --scope.\n");
    }
    return out.toString();
  }

  private static String formatBackendAssignmentHistory(Match match, LogRange searchedLogRange) {
    LogPosition since = match.since().position();
    if (since.index().isEmpty()) {
      return "assigned before log index "
          + searchedLogRange.from().orElse(0L)
          + " (the oldest entry in the Raft log)";
    }
    String description =
        "assigned at log index "
            + since.index().get()
            + ", "
            + TimeText.formatTimestamp(since.at().orElse(""));
    if (!match.since().certain()) {
      description +=
          "; first assigned possibly before index "
              + searchedLogRange.from().orElse(0L)
              + " (the oldest entry in the Raft log)";
    }
    LogPosition latest = match.latest();
    return latest.index().equals(since.index())
        ? description
        : description
            + "; last updated at index "
            + latest.index().orElse(0L)
            + ", "
            + TimeText.formatTimestamp(latest.at().orElse(""));
  }
}
