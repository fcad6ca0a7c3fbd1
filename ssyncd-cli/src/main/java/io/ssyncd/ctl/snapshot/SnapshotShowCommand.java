package io.ssyncd.ctl.snapshot;

import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.FarmOrTableRecordCount;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.SnapshotResponses.SnapshotContents;
import io.ssyncd.cli.response.SnapshotResponses.SnapshotHeader;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.terminal.TextGrid;
import io.ssyncd.ctl.terminal.TimeText;
import io.ssyncd.ctl.view.FarmAndTableStatusText;
import io.ssyncd.daemon.control.api.ExitCode;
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
    SnapshotContents result =
        new SnapshotContents(
            SnapshotHeader.of(saved.header()),
            saved.services(),
            FarmOrTableRecordCount.listOf(counts));
    return context.printResponse(
        new DaemonResponse(ExitCode.OK, ResponseJson.write(result)),
        SnapshotContents.class,
        contents -> formatSummary(contents) + formatServices(contents.services()));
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

  private static String formatSummary(SnapshotContents contents) {
    SnapshotHeader saved = contents.header();
    TextGrid grid =
        TextGrid.of(
            TextGrid.leftAlignedColumn("KIND", 14),
            TextGrid.leftAlignedColumn(FarmAndTableStatusText.HEADING, 48),
            TextGrid.rightAlignedColumn("RECORDS", 12));
    for (FarmOrTableRecordCount each : contents.scopes()) {
      grid.addRow(each.kind(), each.scope(), each.records());
    }
    return SavedSnapshotFile.summarizeSnapshot(saved)
        + ", saved by "
        + TerminalEscaper.escape(saved.member())
        + " at "
        + TimeText.formatTimestamp(saved.savedAt())
        + "\n\n"
        + grid;
  }
}
