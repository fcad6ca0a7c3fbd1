package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.FarmOrTableRecordCount;
import io.ssyncd.cli.response.PurgeResponse;
import io.ssyncd.cli.response.PurgeResponse.ErasureProgress;
import io.ssyncd.cli.response.ZeroedTable;
import io.ssyncd.ctl.args.DurationArgument;
import io.ssyncd.ctl.args.RecordFilterOptions;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.terminal.Terminal;
import io.ssyncd.log.collect.Lists;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Implements {@code ssyncdctl purge}, which erases selected records from the memory and disks of
 * all members.
 */
@Command(
    name = "purge",
    sortOptions = false,
    description = {
      "Erases selected records from the memory and disks of all members.",
      "The records are also removed from stick tables, kernel tables and maps. Every member then"
          + " compacts its Raft log and snapshots until no file contains them, which takes a few"
          + " seconds. If a balancer is down or cut off, that waits until it returns or is removed."
          + " To lift a ban, use ssyncdctl unban instead.",
      "A session is deleted from Pound only if ssyncd restored it through Pound's control socket"
          + " and no client has used it since. Any other purged session stays in Pound until it"
          + " expires, and is replicated again if its client sends another request. Backups made"
          + " with ssyncdctl snapshot save keep the purged records.",
      "Overrides are purged only if --kind names ${bundle:overrideKinds}."
    },
    footer = {
      "",
      "Other users of this host can see your command line. For a secret session key,",
      "pass the hidden-... name that show prints. These names change when the daemon",
      "restarts.",
      "",
      "Examples:",
      "  ssyncdctl purge --address 192.0.2.7 --dry-run   count a client's records",
      "  ssyncdctl purge --address 192.0.2.7             erase a client's records",
      "  ssyncdctl purge --key 1a2b3c4d                  erase one session",
      "  ssyncdctl purge --older-than 30d --scope shop   erase old entries of a table",
      "",
      "Exit codes: 0 no member's files contain the records; 1 no session has that",
      "hidden-... name; 65 no such stick table, or ssyncd cannot delete the records",
      "from a local table; 75 there is no quorum, a balancer could not be searched,",
      "or some members have not finished, which they then do by themselves; 77 nothing",
      "matched, but only root and the group in control.secrets may search secret keys."
    })
public final class PurgeCommand extends BaseCommand {

  @Option(
      names = "--key",
      paramLabel = "KEY",
      description =
          "Erase sessions and stick-table entries with this key, or with the hidden-... name that"
              + " ssyncdctl show prints in place of a secret key. Write non-printable bytes as"
              + " \\xNN.")
  private @Nullable String key;

  @Option(
      names = "--address",
      paramLabel = "ADDRESS",
      description =
          "Erase the records of this client address, including HTTP sessions keyed by the address.")
  private @Nullable String address;

  @Option(
      names = "--older-than",
      paramLabel = "AGE",
      converter = DurationArgument.RecordAgeConverter.class,
      description =
          "Erase records that have been unused for this long, such as 90s, 15m, 12h or 30d.")
  private @Nullable Duration olderThan;

  @Mixin private RecordFilterOptions recordFilter = new RecordFilterOptions();

  @Option(names = "--dry-run", description = "Count the matching records, and change nothing.")
  private boolean dryRun;

  @Option(names = "--yes", description = "Skip the confirmation prompt.")
  private boolean yes;

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request = buildRequest();
    if (!dryRun && !yes && Terminal.current().stdinIsTerminal()) {
      DaemonResponse found =
          context.sendLongRunningRequest(request.deepCopy().put("dryRun", true), "searching");
      context.warnIfSecretSessionKeysSkipped(found.result());
      String question =
          formatFailedSearches(found.as(PurgeResponse.class))
              + "Purge "
              + formatRecordCounts(found.as(PurgeResponse.class).scopes(), "record")
              + " from all members?";
      if (!context.confirm(question, "Cancelled. No records were purged.")) {
        return 0;
      }
    }
    DaemonResponse response =
        context.sendLongRunningRequest(request.put("dryRun", dryRun), "purging");
    context.warnIfSecretSessionKeysSkipped(response.result());
    return context.printResponse(response, PurgeResponse.class, PurgeCommand::formatResult);
  }

  private ObjectNode buildRequest() {
    if (key == null && address == null && olderThan == null) {
      throw usageError(
          "--key, --address or --older-than is required; to delete all records, use ssyncdctl"
              + " clear");
    }
    ObjectNode request = CliContext.newRequest("purge");
    if (key != null) {
      request.put("key", key);
    }
    if (address != null) {
      request.put("address", address);
    }
    if (olderThan != null) {
      request.put("olderThanSeconds", olderThan.toSeconds());
    }
    recordFilter.addToRequest(request);
    return request;
  }

  static String formatResult(PurgeResponse result) {
    boolean dry = result.result().equals("dry-run");
    StringBuilder out = new StringBuilder(dry ? "would purge " : "purged ");
    out.append(formatRecordCounts(result.scopes(), "record")).append('\n');
    ErasureProgress members = result.members();
    appendListIfNotEmpty(out, members.done(), "Erased from disk on: ");
    appendListIfNotEmpty(
        out,
        members.open(),
        "NOT YET erased from disk on these members (rerun purge to check again): ");
    appendListIfNotEmpty(
        out,
        members.away(),
        "NOT ERASED on these unreachable members (the purge continues when they return): ");
    out.append(formatFailedSearches(result));
    appendListIfNotEmpty(
        out,
        result.stays(),
        "NOT REMOVED from these local tables, so the records will be replicated again: ");
    appendZeroedTables(out, result.zeroed());
    return out.toString();
  }

  private static String formatFailedSearches(PurgeResponse result) {
    StringBuilder out = new StringBuilder();
    result
        .unsearched()
        .forEach(
            (balancer, cause) ->
                out.append("NOT SEARCHED for unreplicated entries (rerun purge): ")
                    .append(TerminalEscaper.escape(balancer + ": " + cause))
                    .append('\n'));
    return out.toString();
  }

  static void appendZeroedTables(StringBuilder out, List<ZeroedTable> zeroed) {
    if (zeroed.isEmpty()) {
      return;
    }
    appendListIfNotEmpty(
        out,
        Lists.map(Lists.filter(zeroed, ZeroedTable::undeletableKey), ZeroedTable::table),
        "HAProxy CANNOT DELETE a binary key, an empty key or a key with a line break from: ");
    List<String> balancers =
        zeroed.stream().flatMap(each -> each.withoutAdminSocket().stream()).distinct().toList();
    if (!balancers.isEmpty()) {
      appendListIfNotEmpty(
          out,
          Lists.map(zeroed, ZeroedTable::table),
          "The admin socket is not usable on %s, so HAProxy CANNOT DELETE there from: "
              .formatted(TerminalEscaper.escape(String.join(", ", balancers))));
    }
    out.append(
        "ssyncd sets such an entry to zero instead. It selects no server, but in_table can match it"
            + " until it expires, or forever if the table has no expire.\n");
  }

  static String formatRecordCounts(List<FarmOrTableRecordCount> scopes, String noun) {
    long sum = Lists.sum(scopes, FarmOrTableRecordCount::records);
    List<String> counts =
        Lists.map(scopes, each -> TerminalEscaper.escape(each.label()) + " " + each.records());
    String total = sum + " " + noun + (sum == 1 ? "" : "s");
    return counts.isEmpty() ? total : total + ": " + String.join(", ", counts);
  }

  static void appendListIfNotEmpty(StringBuilder out, List<String> names, String label) {
    if (!names.isEmpty()) {
      out.append(label).append(TerminalEscaper.escape(String.join(", ", names))).append('\n');
    }
  }
}
