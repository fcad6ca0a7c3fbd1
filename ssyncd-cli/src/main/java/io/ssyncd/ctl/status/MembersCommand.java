package io.ssyncd.ctl.status;

import io.ssyncd.cli.response.MembersResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.view.MembersText;
import picocli.CommandLine.Command;

/** Implements {@code ssyncdctl members}, which lists the cluster members. */
@Command(
    name = "members",
    description = "Lists the members with their roles, lag and addresses.",
    footer = {
      "",
      "APPLIED is the index of the last log entry that the member has applied. LAG is",
      "the number of log entries that it is behind. CLOCK is how far its clock is",
      "ahead of this host's.",
      "",
      "Examples:",
      "  ssyncdctl members   print one line for each member",
      "",
      "Exit codes: 0 even if members are down. Use status or health for monitoring."
    })
public final class MembersCommand extends BaseCommand {

  @Override
  protected int run(CliContext context) throws ControlException {
    DaemonResponse response = context.sendRequest(CliContext.newRequest("members"));
    return context.printResponse(
        response, MembersResponse.class, result -> MembersText.format(result.members()));
  }
}
