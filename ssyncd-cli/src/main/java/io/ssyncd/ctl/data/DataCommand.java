package io.ssyncd.ctl.data;

import io.ssyncd.cli.response.DataStatusResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.view.DatasetText;
import picocli.CommandLine.Command;

/**
 * Groups the {@code ssyncdctl data} subcommands. Without a subcommand, it runs {@code data status}.
 */
@Command(
    name = "data",
    subcommands = {
      DataStatusCommand.class,
      DataStartCommand.class,
      DataSnapshotCommand.class,
      DataPullCommand.class,
      DataDropCommand.class
    },
    description = "Inspects and manages replicated ZFS or btrfs datasets.")
public final class DataCommand extends BaseCommand {

  @Override
  protected int run(CliContext context) throws ControlException {
    return printStatus(context, "");
  }

  /**
   * Prints the status of a dataset, or of all datasets if the name is empty. Returns the exit code.
   */
  static int printStatus(CliContext context, String datasetName) throws ControlException {
    return context.printResponse(
        context.sendRequest(CliContext.newRequest("data-status").put("set", datasetName)),
        DataStatusResponse.class,
        DatasetText::formatStatus);
  }
}
