package io.ssyncd.ctl.data;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.DataSnapshotResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.view.DatasetText;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code ssyncdctl data snapshot}, which makes the leader take a snapshot of a dataset.
 */
@Command(
    name = "snapshot",
    description = "Makes the leader take a snapshot now, if the dataset has changed.",
    footer = {
      "",
      "Examples:",
      "  ssyncdctl data snapshot www   run on any balancer",
      "",
      "Exit codes: 0 snapshot taken, or no changes; 65 refused; 75 retry later.",
      "The error message gives the reason."
    })
final class DataSnapshotCommand extends BaseCommand {

  @Parameters(index = "0", paramLabel = "SET", description = "The name of the dataset.")
  private String set = "";

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request = CliContext.newRequest("data-snapshot").put("set", set);
    return context.printResponse(
        context.sendRequestAndShowProgress(request, "taking a snapshot of " + set),
        DataSnapshotResponse.class,
        result ->
            DatasetText.formatSnapshotResult(result, "the newest snapshot of the dataset is"));
  }
}
