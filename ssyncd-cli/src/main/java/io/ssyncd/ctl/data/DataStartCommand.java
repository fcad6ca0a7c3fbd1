package io.ssyncd.ctl.data;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.DataSnapshotResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.view.DatasetText;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code ssyncdctl data start}, which starts the replication of a dataset. */
@Command(
    name = "start",
    description = {
      "Starts replicating the leader's copy of a dataset.",
      "Run the command on the leader. The leader takes the first snapshot of the dataset."
          + " Until you run the command, ssyncd does not touch the dataset on any member."
          + " If the leader has only a replica, such as after a restore into a new cluster, its"
          + " newest snapshot becomes writable."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl data start www           run once, on the host that has the data",
      "  ssyncdctl data start www --force   restart replication from this host's data",
      "",
      "Exit codes: 0 started; 65 refused; 75 retry later. The error message",
      "gives the reason."
    })
final class DataStartCommand extends BaseCommand {

  @Parameters(index = "0", paramLabel = "SET", description = "The name of the dataset.")
  private String set = "";

  @Option(
      names = "--force",
      description =
          "Restart replication from this host's data, even if the dataset is already replicated."
              + " Each other member keeps its old replica as a separate, preserved copy.")
  private boolean force;

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request = CliContext.newRequest("data-start").put("set", set).put("force", force);
    return context.printResponse(
        context.sendRequestAndShowProgress(request, "starting " + set),
        DataSnapshotResponse.class,
        result ->
            DatasetText.formatSnapshotResult(
                result,
                "the dataset is now live (writable) on this member; replication starts from"
                    + " snapshot"));
  }
}
