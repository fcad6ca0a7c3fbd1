package io.ssyncd.ctl.snapshot;

import io.ssyncd.cli.response.SnapshotResponses.AbandonResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import picocli.CommandLine.Command;

/**
 * Implements {@code ssyncdctl snapshot abandon}, which discards the partial data of an interrupted
 * restore.
 */
@Command(
    name = "abandon",
    description = {
      "Discards the partial data of an interrupted snapshot restore.",
      "The cluster's replicated records are not changed."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl snapshot abandon   run after an interrupted restore",
      "",
      "Exit codes: 0 success; 75 no quorum."
    })
final class SnapshotAbandonCommand extends BaseCommand {

  @Override
  protected int run(CliContext context) throws ControlException {
    DaemonResponse response = context.sendRequest(CliContext.newRequest("snapshot-abandon"));
    if (context.isJsonOutput()) {
      context.printJsonWithFormatVersion(response.result());
    } else if (!response.as(AbandonResponse.class).abandoned()) {
      context.printNotice("There is no unfinished restore to discard.");
    }
    return response.exitCode();
  }
}
