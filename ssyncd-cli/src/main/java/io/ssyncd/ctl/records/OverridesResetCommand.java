package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.RecordResponses.OverridesResetResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.terminal.Terminal;
import io.ssyncd.daemon.control.api.ExitCode;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Implements {@code ssyncdctl overrides reset}, which deletes overrides through the Raft log. */
@Command(
    name = "reset",
    description = {
      "Returns servers, maps and certificates to their configured values on all balancers.",
      "On a terminal, the command asks for confirmation first."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl overrides reset web/app1            reset one server",
      "  ssyncdctl overrides reset web --key weight    reset the weights of a backend",
      "  ssyncdctl overrides reset /etc/haproxy/deny.acl --key 192.0.2.7",
      "",
      "Exit codes: 0 success; 1 no override matches; 75 no quorum; 77 nothing matched,",
      "but only root and the group in control.secrets may search for a map's key."
    })
final class OverridesResetCommand extends BaseCommand {
  @Mixin private OverrideSelection selection = new OverrideSelection();

  @Option(names = "--all", description = "Select all overrides.")
  private boolean all;

  @Option(names = "--dry-run", description = "Count the matching overrides, and change nothing.")
  private boolean dryRun;

  @Option(names = "--yes", description = "Skip the confirmation prompt.")
  private boolean yes;

  @Override
  protected int run(CliContext context) throws ControlException {
    if (all != selection.targets.isEmpty()) {
      throw usageError("give either one or more targets, or --all");
    }
    ObjectNode request = selection.newRequest("overrides-reset").put("all", all);
    boolean ask = !dryRun && !yes && Terminal.current().stdinIsTerminal();
    DaemonResponse response =
        context.sendLongRunningRequest(
            request.put("dryRun", dryRun || ask), dryRun || ask ? "searching" : "resetting");
    context.warnIfSecretSessionKeysSkipped(response.result());
    if (ask && response.exitCode() == ExitCode.OK) {
      if (!context.confirm(
          "On all balancers, reset " + formatCounts(response) + "?",
          "Cancelled. No overrides were reset.")) {
        return ExitCode.OK;
      }
      response = context.sendLongRunningRequest(request.put("dryRun", false), "resetting");
    }
    if (context.isJsonOutput()) {
      context.printJson(response.result());
    } else if (response.exitCode() == ExitCode.OK) {
      context.printUtf8((dryRun ? "would reset " : "reset ") + formatCounts(response) + "\n");
    } else {
      context.printNotice(selection.describeEmptyResult());
    }
    return response.exitCode();
  }

  private static String formatCounts(DaemonResponse response) {
    return PurgeCommand.formatRecordCounts(
        response.as(OverridesResetResponse.class).scopes(), "override");
  }
}
