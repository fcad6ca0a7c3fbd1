package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.UnbanResponse;
import io.ssyncd.ctl.args.RecordFilterOptions;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Implements {@code ssyncdctl unban}, which removes one client from all tables. */
@Command(
    name = "unban",
    sortOptions = false,
    description = {
      "Removes a client from all tables on all balancers.",
      "That lifts its bans, resets its counters and ends its stickiness in stick tables, xt_recent"
          + " tables and nftables maps. A balancer that is down or cut off removes the client when"
          + " it returns. Pound's sessions and HAProxy's maps and ACLs are not affected.",
      "The Raft log keeps the client's earlier records. To erase those too, use ssyncdctl purge."
    },
    footer = {
      "",
      "Other users of this host can see your command line. For a secret key, pass the",
      "hidden-... name that show prints.",
      "",
      "Examples:",
      "  ssyncdctl unban 192.0.2.7                 remove an address everywhere",
      "  ssyncdctl unban alice --scope logins      remove a key from one table",
      "",
      "Exit codes: 0 every balancer has deleted the client, or has set its entry to",
      "zero where the output says so; 1 no table can hold that key; 65 no such stick",
      "table, its replication is stopped, or this is a witness; 75 there is no quorum,",
      "or some balancers have not finished; 77 only root and the group in",
      "control.secrets may remove secret keys."
    })
public final class UnbanCommand extends BaseCommand {
  @Parameters(
      paramLabel = "CLIENT",
      description =
          "An IP address, a table's key, or the hidden-... name of a secret key. Write"
              + " non-printable bytes as \\xNN.")
  private String client = "";

  @Mixin private RecordFilterOptions recordFilter = new RecordFilterOptions();

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request = CliContext.newRequest("unban").put("client", client);
    recordFilter.addToRequest(request);
    DaemonResponse response = context.sendLongRunningRequest(request, "unbanning");
    context.warnIfSecretSessionKeysSkipped(response.result());
    return context.printResponse(response, UnbanResponse.class, UnbanCommand::formatResult);
  }

  static String formatResult(UnbanResponse result) {
    StringBuilder out = new StringBuilder("deleted ");
    out.append(PurgeCommand.formatRecordCounts(result.scopes(), "replicated record")).append('\n');
    if (result.scopes().isEmpty()) {
      out.append("No replicated record had this key. Its counters and unreplicated entries,")
          .append(
              " if any, were removed. If the client is banned, check its key with ssyncdctl"
                  + " find.\n");
    }
    PurgeCommand.appendListIfNotEmpty(out, result.tables(), "Tables: ");
    PurgeCommand.appendListIfNotEmpty(out, result.done(), "Removed on: ");
    PurgeCommand.appendListIfNotEmpty(
        out, result.open(), "NOT YET removed on these balancers (see ssyncdctl status there): ");
    PurgeCommand.appendListIfNotEmpty(
        out, result.away(), "NOT YET removed on these unreachable balancers, until they return: ");
    PurgeCommand.appendZeroedTables(out, result.zeroed());
    return out.toString();
  }
}
