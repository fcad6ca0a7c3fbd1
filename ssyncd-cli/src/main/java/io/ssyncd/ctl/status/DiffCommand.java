package io.ssyncd.ctl.status;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.DiffResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.view.DiffText;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code ssyncdctl diff}, which lists the records that differ between two members. */
@Command(
    name = "diff",
    description = {
      "Lists the records that differ between two members.",
      "Both members are compared at the same log index. Run ssyncdctl digest first to find out"
          + " which members differ."
    },
    footer = {
      "",
      "Secret session keys are hidden. So are the keys of any service that is missing",
      "from this host's pound.cfg.",
      "",
      "Examples:",
      "  ssyncdctl diff lb1 lb2",
      "  ssyncdctl diff lb1 lb2 --limit 5   list at most five records",
      "",
      "Exit codes: 0 the members are equal; 65 they differ; 75 there is no quorum, or",
      "a member does not respond."
    })
public final class DiffCommand extends BaseCommand {

  @Parameters(index = "0", paramLabel = "MEMBER", description = "The first member.")
  private String first = "";

  @Parameters(index = "1", paramLabel = "MEMBER", description = "The second member.")
  private String second = "";

  @Option(
      names = "--limit",
      paramLabel = "N",
      defaultValue = "100",
      description = "List at most N records (default: ${DEFAULT-VALUE}; maximum: 10000).")
  private int limit = 100;

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request = CliContext.newRequest("diff").put("first", first).put("second", second);
    DaemonResponse response =
        context.sendLongRunningRequest(request.put("limit", limit), "comparing");
    return context.printResponse(response, DiffResponse.class, DiffText::format);
  }
}
