package io.ssyncd.ctl.snapshot;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.FarmOrTableRecordCount;
import io.ssyncd.cli.response.SnapshotResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.terminal.TextGrid;
import io.ssyncd.ctl.terminal.TimeText;
import io.ssyncd.ctl.view.FarmAndTableStatusText;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.json.SavedSnapshotJson;
import io.ssyncd.session.Scope;
import java.nio.file.Path;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code ssyncdctl snapshot show}, which verifies a saved file and counts its records
 * without contacting the daemon.
 */
@Command(
    name = "show",
    description = {
      "Verifies a saved file and counts its records.",
      "The command works without a running daemon."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl snapshot show /root/before-the-move",
      "",
      "Exit codes: 0 the file is valid; 65 the file is damaged; 66 the file cannot be",
      "read."
    })
final class SnapshotShowCommand extends BaseCommand {

  @Parameters(
      index = "0",
      paramLabel = "FILE",
      description = "A file created by ssyncdctl snapshot save.")
  private Path file = Path.of("");

  @Override
  protected int run(CliContext context) throws ControlException {
    SortedMap<Scope, Long> counts = new TreeMap<>();
    SavedSnapshotFile saved =
        SavedSnapshotFile.read(
            file,
            record ->
                counts.merge(
                    new Scope(record.key().kind(), record.key().scopeName()), 1L, Long::sum));
    ObjectNode result = SavedSnapshotJson.toJson(saved.header());
    ArrayNode services = result.putArray("services");
    saved.services().forEach(services::add);
    ArrayNode scopes = result.putArray("scopes");
    counts.forEach(
        (scope, records) ->
            scopes
                .addObject()
                .put("kind", scope.kind().word())
                .put("scope", scope.name())
                .put("records", records));
    return context.printResponse(
        new DaemonResponse(ExitCode.OK, result),
        json ->
            SnapshotShowCommand.formatSummary(new SnapshotResponse(json))
                + formatServices(saved.services()));
  }

  private static String formatServices(List<String> services) {
    StringBuilder text = new StringBuilder();
    for (String service : services) {
      String content =
          switch (service) {
            case SavedSnapshotFile.FILE_SETS -> "the versions of file sets, but not their files";
            case SavedSnapshotFile.DATASETS -> "the catalogue of datasets, but not their data";
            default -> "the state of " + service;
          };
      text.append("The file also holds ").append(content).append(".\n");
    }
    return text.isEmpty() ? "" : "\n" + text;
  }

  private static String formatSummary(SnapshotResponse saved) {
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftAlignedColumn("KIND", 14),
            TextGrid.leftAlignedColumn(FarmAndTableStatusText.HEADING, 48),
            TextGrid.rightAlignedColumn("RECORDS", 12));
    for (FarmOrTableRecordCount each : saved.recordCountsPerFarmOrTable()) {
      grid.addRow(each.kind(), each.scope(), each.records());
    }
    return SavedSnapshotFile.summarizeSnapshot(saved)
        + ", saved by "
        + TerminalEscaper.escape(saved.memberName())
        + " at "
        + TimeText.formatTimestamp(saved.savedAt())
        + "\n\n"
        + grid;
  }
}
