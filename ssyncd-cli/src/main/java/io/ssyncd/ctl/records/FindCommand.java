package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.SearchResponse;
import io.ssyncd.cli.response.SearchResponse.LogPosition;
import io.ssyncd.cli.response.SearchResponse.LogRange;
import io.ssyncd.cli.response.SearchResponse.Match;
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
      "  ssyncdctl find 10.0.0.7             find a client by its address",
      "  ssyncdctl find --kind http abc123   find a session by its key",
      "",
      "Exit codes: 0 found; 1 not found; 75 the Raft log cannot be read, or this",
      "member was removed; 77 not found, but secret session keys were not searched",
      "because you lack permission."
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
      context.err().println("ssyncdctl: No record matches that key or address.");
    } else if (response.exitCode() == ExitCode.OK) {
      context.printUtf8(formatMatches(new SearchResponse(response.result())));
    }
    return response.exitCode();
  }

  public static String formatMatches(SearchResponse searchResponse) {
    StringBuilder out = new StringBuilder();
    for (Match match : searchResponse.matches()) {
      out.append(out.length() == 0 ? "" : "\n");
      out.append(WordWrapper.wrap("", "  ", RecordText.describeLocationAndKey(match)));
      out.append(WordWrapper.wrap("  ", "    ", RecordText.describeValue(match)));
      out.append(
          WordWrapper.wrap(
              "  ",
              "    ",
              formatBackendAssignmentHistory(match, searchResponse.searchedLogRange())));
    }
    String heading = "";
    for (SearchResponse.Counter counter : searchResponse.counters()) {
      if (!heading.equals(RecordText.describeLocationAndKey(counter))) {
        heading = RecordText.describeLocationAndKey(counter);
        out.append(out.length() == 0 ? "" : "\n").append(WordWrapper.wrap("", "  ", heading));
      }
      String count = "on " + counter.balancer() + ": " + RecordText.describeValue(counter);
      out.append(WordWrapper.wrap("  ", "    ", count));
    }
    if (searchResponse.hasMoreMatches()) {
      out.append("\nMore records match. Narrow the search with --kind or --scope.\n");
    }
    return out.toString();
  }

  private static String formatBackendAssignmentHistory(Match match, LogRange searchedLogRange) {
    LogPosition since = match.logPositionOfBackendAssignment();
    if (!since.hasLogIndex()) {
      return "assigned before log index "
          + searchedLogRange.firstIndex()
          + " (the oldest entry in the Raft log)";
    }
    String description =
        "assigned at log index "
            + since.logIndex()
            + ", "
            + TimeText.formatTimestamp(since.logEntryTime());
    if (!since.isConfirmedBackendAssignment()) {
      description +=
          "; first assigned possibly before index "
              + searchedLogRange.firstIndex()
              + " (the oldest entry in the Raft log)";
    }
    LogPosition latest = match.positionOfLastUpdate();
    return latest.hasLogIndex() && latest.logIndex() == since.logIndex()
        ? description
        : description
            + "; last updated at index "
            + latest.logIndex()
            + ", "
            + TimeText.formatTimestamp(latest.logEntryTime());
  }
}
