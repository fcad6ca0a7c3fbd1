package io.ssyncd.ctl.data;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.DataDropResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.view.DatasetText;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code ssyncdctl data drop}, which destroys a copy of a dataset that ssyncd preserved
 * because it may contain unreplicated changes.
 */
@Command(
    name = "drop",
    description = {
      "Destroys a preserved copy of a dataset on this host.",
      "ssyncd preserves a copy when it may contain data that no other member has. On a terminal,"
          + " the command asks for confirmation first."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl data drop www.lost-7 --dry-run   list what would be destroyed",
      "  ssyncdctl data drop www.lost-7",
      "",
      "Exit codes: 0 success; 65 no such preserved copy; 75 retry later."
    })
final class DataDropCommand extends BaseCommand {

  @Parameters(
      index = "0",
      paramLabel = "NAME",
      description = "The name of the preserved dataset copy, as listed by ssyncdctl data status.")
  private String name = "";

  @Option(names = "--dry-run", description = "List what would be destroyed, and destroy nothing.")
  private boolean dryRun;

  @Option(names = "--yes", description = "Skip the confirmation prompt.")
  private boolean yes;

  @Override
  protected int run(CliContext context) throws ControlException {
    if (!yes
        && !dryRun
        && !context.confirm(
            "Permanently destroy " + name + "?", "Cancelled. Nothing was destroyed.")) {
      return 0;
    }
    ObjectNode request = CliContext.newRequest("data-drop").put("name", name).put("dryRun", dryRun);
    return context.printResponse(
        context.sendRequestAndShowProgress(request, "dropping " + name),
        DataDropResponse.class,
        DatasetText::formatDropResult);
  }
}
