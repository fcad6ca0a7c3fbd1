package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.RecordResponses.HistoryResponse;
import io.ssyncd.cli.response.RecordResponses.LogRange;
import io.ssyncd.cli.response.RecordResponses.RecordChangeView;
import io.ssyncd.cli.response.RecordResponses.RecordHistoryView;
import io.ssyncd.ctl.args.RecordFilterOptions;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.terminal.ColumnFormatter;
import io.ssyncd.ctl.terminal.TimeText;
import io.ssyncd.ctl.terminal.WordWrapper;
import io.ssyncd.ctl.view.RecordText;
import io.ssyncd.daemon.control.api.ExitCode;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code ssyncdctl history}, which lists the past changes to a client's records from the
 * Raft log.
 */
@Command(
    name = "history",
    description = {
      "Lists the past changes to a client's records.",
      "The history goes back as far as this member's Raft log. Each line gives the log index, the"
          + " time of the change on the leader's clock, and the record's new value."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl history 10.0.0.7",
      "  ssyncdctl history --limit 5 --scope shop abc123",
      "",
      "Exit codes: 0 found; 1 not found; 65 no such stick table; 75 the Raft log",
      "cannot be read, or this member was removed; 77 not found, but secret session",
      "keys were not searched because you lack permission."
    })
public final class HistoryCommand extends BaseCommand {
  @Mixin private RecordFilterOptions recordFilter = new RecordFilterOptions();

  @Parameters(
      index = "0",
      paramLabel = "KEY|ADDRESS",
      description = "The session key or client address to search for.")
  private String keyOrAddress = "";

  @Option(
      names = "--limit",
      paramLabel = "N",
      defaultValue = "50",
      description =
          "List the newest N changes of each record (default: ${DEFAULT-VALUE}; maximum: 1000).")
  private int limit = 50;

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request =
        CliContext.newRequest("history").put("who", keyOrAddress).put("limit", limit);
    recordFilter.addToRequest(request);
    DaemonResponse response = context.sendLongRunningRequest(request, "reading the Raft log");
    context.warnIfReplicaMayBeBehind(response);
    context.warnIfSecretSessionKeysSkipped(response.result());
    if (context.isJsonOutput()) {
      context.printJson(response.result());
    } else if (response.exitCode() == ExitCode.NOT_FOUND) {
      context.printNotice(
          "ssyncdctl: No log entry matches that key or address. The Raft log begins at index "
              + response.as(HistoryResponse.class).log().from().orElse(0L)
              + ".");
    } else if (response.exitCode() == ExitCode.OK) {
      context.printUtf8(formatHistory(response.as(HistoryResponse.class)));
    }
    return response.exitCode();
  }

  public static String formatHistory(HistoryResponse searchResponse) {
    StringBuilder out = new StringBuilder();
    LogRange log = searchResponse.log();
    out.append("The Raft log covers index ").append(log.from().orElse(0L));
    out.append(" to ").append(log.to().orElse(0L)).append(".\n");
    for (RecordHistoryView record : searchResponse.records()) {
      out.append('\n');
      out.append(WordWrapper.paragraph(RecordText.describeLocationAndKey(record.key())));
      if (record.older() > 0) {
        out.append("  ")
            .append(record.older())
            .append(" older changes are omitted. Raise --limit to list them.\n");
      }
      for (RecordChangeView change : record.changes()) {
        out.append(
            WordWrapper.wrap(
                "  "
                    + ColumnFormatter.alignRight(Long.toString(change.index()), 10)
                    + "  "
                    + TimeText.formatTimestamp(change.at())
                    + "  "
                    + ColumnFormatter.alignLeft(change.op(), 8),
                " ".repeat(44),
                RecordText.describeValue(change.values())));
      }
      if (record.changes().isEmpty()) {
        out.append("  The record has not changed since the oldest entry in the Raft log.\n");
      } else if (!record.held()) {
        out.append("  The record no longer exists.\n");
      }
    }
    if (searchResponse.more()) {
      out.append("\nMore records match. Narrow the search with --kind or --scope.\n");
    }
    return out.toString();
  }
}
