package io.ssyncd.ctl.records;

import io.ssyncd.cli.response.RecordResponses.StartStopResponse;
import io.ssyncd.ctl.args.RecordKindAndFarmArguments;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/**
 * Implements {@code ssyncdctl start}, which starts replicating a farm, the xt_recent tables or the
 * nftables maps.
 */
@Command(
    name = "start",
    description = {
      "Starts replicating a farm, or all tables or maps of one kind.",
      "Forms: start haproxy, ${bundle:overrideForms.start}, start http FARM, start recent,"
          + " start nft.",
      "Replication starts for the whole cluster, and stays on after restarts and failovers."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl start haproxy     replicate the stick tables",
      "  ssyncdctl start http shop   replicate the sessions of Pound's farm shop",
      "",
      "Exit codes: 0 success; 65 no such farm; 75 no quorum."
    })
public final class StartCommand extends BaseCommand {
  @Mixin private RecordKindAndFarmArguments feed = new RecordKindAndFarmArguments();

  @Override
  protected int run(CliContext context) throws ControlException {
    DaemonResponse response = sendStartRequest(context);
    boolean wasStopped = response.as(StartStopResponse.class).first();
    if (context.isJsonOutput()) {
      context.printJsonWithFormatVersion(response.result());
    } else {
      boolean already = !wasStopped && !feed.isPoundFarm();
      context.printLegacyOrTerminalText(
          formatLegacyStartMessage(wasStopped),
          (already ? "Already replicating " : "Started replicating ") + feed + ".");
    }
    return response.exitCode();
  }

  private String formatLegacyStartMessage(boolean wasStopped) {
    if (feed.isPoundFarm()) {
      return (wasStopped ? "starting http sync service\n" : "") + "http farm added";
    }
    return wasStopped ? "" : feed.recordKind() + " sync service is already running";
  }

  /**
   * Sends the start request. If the daemon refuses to replicate the farm, also prints the error
   * line of the legacy C++ ssyncdctl, which existing scripts expect.
   */
  private DaemonResponse sendStartRequest(CliContext context) throws ControlException {
    try {
      return context.sendRequest(feed.buildRequest("start"));
    } catch (ControlException e) {
      if (feed.isPoundFarm()
          && !context.isJsonOutput()
          && !context.isInteractive()
          && e.errorCode().equals(ControlException.REFUSED)) {
        context.printInLegacyFormat("error adding http farm listener");
      }
      throw e;
    }
  }
}
