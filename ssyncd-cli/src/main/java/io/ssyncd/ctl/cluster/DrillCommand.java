package io.ssyncd.ctl.cluster;

import io.ssyncd.cli.response.DrillResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.view.DrillText;
import io.ssyncd.daemon.control.api.ExitCode;
import java.time.Duration;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code ssyncdctl drill}, which rehearses a failover on a live cluster. */
@Command(
    name = "drill",
    description = {
      "Rehearses a failover to each standby.",
      "It hands over to each standby and back, and checks the VIP, the probes and the sessions."
    },
    footer = {
      "",
      "The VIP must follow the leader. Each move of the VIP breaks open connections.",
      "The drill stops at the first failure, or if you interrupt it. The original",
      "balancer then serves again. A standby that did not serve clients stays not",
      "ready until a drill or a switch to it succeeds.",
      "",
      "With haproxy.mode = active-active and no promotion.vip, only leadership moves.",
      "The drill then checks that all balancers keep serving and catch up.",
      "",
      "Examples:",
      "  ssyncdctl drill                 run after you change a balancer",
      "  ssyncdctl drill --yes -o json   run from a script",
      "",
      "Exit codes: 0 all standbys passed; 1 a standby failed, or no probe passed; 75",
      "the drill cannot run now, or was declined; 78 the VIP does not follow the",
      "leader or is not watched."
    })
public final class DrillCommand extends BaseCommand {

  @Option(names = "--yes", description = "Skip the confirmation prompt.")
  private boolean yes;

  @Option(
      names = "--timeout",
      paramLabel = "DURATION",
      defaultValue = "60s",
      description =
          "How long to wait for a standby that is catching up (default: ${DEFAULT-VALUE}).")
  private Duration timeout = Duration.ofSeconds(60);

  @Override
  protected int run(CliContext context) throws ControlException {
    if (!yes
        && !context.confirm(
            "Hand over to each balancer and back? Moving a VIP breaks open connections.",
            "Cancelled. Nothing was moved.")) {
      // Exit code 0 would claim that a failover works.
      return ExitCode.TRY_AGAIN;
    }
    return context.sendAndPrint(
        CliContext.newRequest("drill").put("timeoutSeconds", timeout.toSeconds()),
        "drill",
        DrillResponse.class,
        DrillText::format);
  }
}
