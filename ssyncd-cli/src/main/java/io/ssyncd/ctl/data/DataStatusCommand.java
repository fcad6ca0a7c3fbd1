package io.ssyncd.ctl.data;

import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Implements {@code ssyncdctl data status}, which shows the state of each dataset's replicas. */
@Command(
    name = "status",
    description = {
      "Shows which member serves a dataset, and each replica's age.",
      "Replicas on unreachable members are listed too."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl data status",
      "  ssyncdctl data status www",
      "",
      "Exit codes: 0 the dataset is served and all replicas are current and reachable;",
      "65 any other state, or no such dataset; 78 no datasets are configured."
    })
final class DataStatusCommand extends BaseCommand {

  @Parameters(
      index = "0",
      arity = "0..1",
      paramLabel = "SET",
      description = "The name of the dataset (default: all datasets).")
  private String set = "";

  @Override
  protected int run(CliContext context) throws ControlException {
    return DataCommand.printStatus(context, set);
  }
}
