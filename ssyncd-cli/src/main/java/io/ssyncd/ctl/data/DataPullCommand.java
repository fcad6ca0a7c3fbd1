package io.ssyncd.ctl.data;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.DataSnapshotResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.view.DatasetText;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Implements {@code ssyncdctl data pull}, which updates this member's replica of a dataset. */
@Command(
    name = "pull",
    description = "Brings this member's replica of a dataset up to date.",
    footer = {
      "",
      "Examples:",
      "  ssyncdctl data pull www",
      "",
      "Exit codes: 0 the replica is current; 65 refused; 75 retry later.",
      "The error message gives the reason."
    })
final class DataPullCommand extends BaseCommand {

  @Parameters(index = "0", paramLabel = "SET", description = "The name of the dataset.")
  private String set = "";

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request = CliContext.newRequest("data-pull").put("set", set);
    return context.printResponse(
        context.sendRequestAndShowProgress(request, "pulling " + set),
        DataSnapshotResponse.class,
        result ->
            DatasetText.formatSnapshotResult(
                result, "this member's replica is now at snapshot generation"));
  }
}
