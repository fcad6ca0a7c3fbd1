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
 * Implements {@code ssyncdctl stop}, which stops replicating a farm, the xt_recent tables or the
 * nftables maps.
 */
@Command(
    name = "stop",
    description = {
      "Stops replicating a farm, or all tables or maps of one kind.",
      "Forms: stop haproxy, ${bundle:overrideForms.stop}, stop http FARM, stop recent, stop nft.",
      "The cluster keeps the records that it has already replicated.",
      "Until the proxy is shut down or the rules are unloaded, status exits with 1."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl stop haproxy     stop replicating the stick tables",
      "  ssyncdctl stop http shop   run before you shut down Pound's farm shop",
      "",
      "Exit codes: 0 success; 75 no quorum."
    })
public final class StopCommand extends BaseCommand {
  @Mixin private RecordKindAndFarmArguments feed = new RecordKindAndFarmArguments();

  @Override
  protected int run(CliContext context) throws ControlException {
    DaemonResponse response = context.sendRequest(feed.buildRequest("stop"));
    boolean wasStopped = response.as(StartStopResponse.class).first();
    if (context.isJsonOutput()) {
      context.printJsonWithFormatVersion(response.result());
    } else if (wasStopped) {
      context.printLegacyOrTerminalText(
          feed.recordKind() + " sync service not running\n",
          "Replication of " + feed + " was already stopped.");
    } else {
      context.printLegacyOrTerminalText(
          feed.isPoundFarm()
              ? "http farm removed"
              : "stopping " + feed.recordKind() + " sync service\n",
          "Stopped replicating " + feed + ".");
    }
    return response.exitCode();
  }
}
