package io.ssyncd.ctl.cluster;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.HandoverResponses.DrainResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonExitWaiter;
import io.ssyncd.ctl.client.DaemonResponse;
import java.time.Duration;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code ssyncdctl drain}, which transfers leadership and then stops the daemon. */
@Command(
    name = "drain",
    description = {
      "Hands leadership to another member, then stops the daemon.",
      "The daemon stops only after the new leader has begun to replicate sessions."
    },
    footer = {
      "",
      "The daemon keeps running if no member takes over in time, if the new leader",
      "does not take the VIP or fails a probe, or if the remaining members would have",
      "no quorum. If leadership follows the VIP, move the VIP to another host first.",
      "",
      "Examples:",
      "  ssyncdctl drain                run before you shut down this host",
      "  ssyncdctl drain --timeout 5m   allow more time for the handover",
      "",
      "Exit codes: 0 the daemon has stopped; 75 the daemon keeps running. The error",
      "message gives the reason."
    })
public final class DrainCommand extends BaseCommand {

  @Option(
      names = "--force",
      description =
          "Stop the daemon even if no member takes over or the quorum would be lost. The handover"
              + " is not verified.")
  private boolean force;

  @Option(
      names = "--timeout",
      paramLabel = "DURATION",
      defaultValue = "60s",
      description =
          "How long to wait for another member to take over, such as 5m (default:"
              + " ${DEFAULT-VALUE}).")
  private Duration timeout = Duration.ofSeconds(60);

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request =
        CliContext.newRequest("drain")
            .put("force", force)
            .put("timeoutSeconds", timeout.toSeconds());
    DaemonResponse response = context.sendRequestAndShowProgress(request, "draining");
    DrainResponse handover = response.as(DrainResponse.class);
    String result = DaemonExitWaiter.awaitExit(context, handover.quit());
    if (context.isJsonOutput()) {
      context.printJson(response.result());
    } else if (handover.successor().isPresent()) {
      context.printUtf8(
          TerminalEscaper.escape(handover.successor().get()) + " is serving. " + result + "\n");
    } else {
      context.printUtf8(
          "The daemon on this host is shutting down because of --force.\n"
              + "No other member has confirmed that it took over.\n");
    }
    handover.unchecked().map(TerminalEscaper::escape).ifPresent(context::printNotice);
    handover.forced().map(TerminalEscaper::escape).ifPresent(context::printNotice);
    return response.exitCode();
  }
}
