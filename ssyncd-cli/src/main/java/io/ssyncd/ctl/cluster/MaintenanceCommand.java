package io.ssyncd.ctl.cluster;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.HandoverResponses.MaintenanceResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import java.time.Duration;
import java.util.Locale;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code ssyncdctl maintenance}, which turns maintenance mode on or off for the local
 * member.
 */
@Command(
    name = "maintenance",
    description = "Turns maintenance mode on or off for this member.",
    footer = {
      "",
      "In maintenance mode, a member keeps replicating, but does not become leader or",
      "take the VIP. The mode survives a restart. If leadership follows the VIP, move",
      "the VIP to another host first. If the VIP follows the leader, this member keeps",
      "serving unless its successor takes the VIP and passes the probes. /ready",
      "returns 503, which withdraws an active-active balancer.",
      "",
      "Examples:",
      "  ssyncdctl maintenance on    run before you work on this host's HAProxy",
      "  ssyncdctl maintenance off   let this member serve clients again",
      "",
      "Exit codes: 0 success; 75 no other member took over. The error message gives",
      "the reason."
    })
public final class MaintenanceCommand extends BaseCommand {
  enum TargetState {
    ON,
    OFF;

    /** Returns the lower-case name used on the command line and in shell completion. */
    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  @Parameters(
      index = "0",
      paramLabel = "on|off",
      description = "Whether to enter or leave maintenance mode.")
  private TargetState to = TargetState.ON;

  @Option(
      names = "--force",
      description =
          "Enter maintenance mode even if no other member is ready. The handover is not verified.")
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
        CliContext.newRequest("maintenance")
            .put("to", to.toString())
            .put("force", force)
            .put("timeoutSeconds", timeout.toSeconds());
    DaemonResponse response = context.sendRequestAndShowProgress(request, "handing over");
    MaintenanceResponse handover = response.as(MaintenanceResponse.class);
    String successor = handover.successor().orElse("");
    if (context.isJsonOutput()) {
      context.printJson(response.result());
    } else if (to == TargetState.OFF) {
      context.printUtf8("Maintenance mode is off. This member can serve clients again.\n");
    } else if (handover.activeActive()) {
      context.printUtf8(
          "This balancer's /ready returns 503 until you run ssyncdctl maintenance off.\n");
    } else {
      context.printUtf8(
          (successor.isEmpty() ? "" : TerminalEscaper.escape(successor) + " is serving. ")
              + "This member is in maintenance mode until you run ssyncdctl maintenance off.\n");
    }
    handover.unchecked().map(TerminalEscaper::escape).ifPresent(context::printNotice);
    handover.forced().map(TerminalEscaper::escape).ifPresent(context::printNotice);
    return response.exitCode();
  }
}
