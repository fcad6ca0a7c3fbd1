package io.ssyncd.ctl.cluster;

import io.ssyncd.cli.response.HandoverResponses.QuitResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonExitWaiter;
import io.ssyncd.ctl.client.DaemonResponse;
import picocli.CommandLine.Command;

/** Implements {@code ssyncdctl quit}, which stops the daemon and waits for the process to exit. */
@Command(
    name = "quit",
    description = {
      "Stops the daemon, even if no other member can take over.",
      "If this member is the leader, it first tries to transfer leadership. The command waits up to"
          + " 40 s for the process to exit, or up to 160 s if datasets are configured."
    },
    footer = {"", "Examples:", "  ssyncdctl quit   stop the daemon on this host"})
public final class QuitCommand extends BaseCommand {

  @Override
  protected int run(CliContext context) throws ControlException {
    DaemonResponse response = context.sendRequest(CliContext.newRequest("quit"));
    String result = DaemonExitWaiter.awaitExit(context, response.as(QuitResponse.class));
    if (context.isJsonOutput()) {
      context.printJsonWithFormatVersion(response.result());
    } else if (context.isInteractive()) {
      context.printUtf8(result + "\n");
    }
    return response.exitCode();
  }
}
