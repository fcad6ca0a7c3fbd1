package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.WriteResponse;
import io.ssyncd.ctl.args.FarmOrTableArgument;
import io.ssyncd.ctl.args.RecordKindArgument;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code ssyncdctl write}, which restores the replicated records into the local Pound
 * and kernel.
 */
@Command(
    name = "write",
    description = {
      "Restores the replicated records into this host's proxies and kernel.",
      "The command then reads the records back to verify them.",
      "Forms: write haproxy [TABLE], ${bundle:overrideScopeForms.write}, write http [FARM],"
          + " write recent [TABLE], write nft [FAMILY TABLE MAP], write all."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl write haproxy --dry-run   show what would change",
      "  ssyncdctl write haproxy shop        restore stick table shop",
      "  ssyncdctl write all                 restore sessions, tables and maps",
      "  ssyncdctl write all --last-known    use the local replica without a quorum",
      "",
      "Exit codes: 0 all records are in place; 65 no such stick table, or some",
      "records were refused, failed verification or are missing from this member; 75",
      "the cluster or the write target is unreachable, or this member is replicating",
      "the target Pound's sessions to the cluster (see --force)."
    })
public final class WriteCommand extends BaseCommand {

  @Parameters(
      index = "0",
      paramLabel = "KIND|all",
      converter = RecordKindArgument.RecordKindFilterArgument.class,
      completionCandidates = RecordKindArgument.RecordKindFilterArgument.class,
      description = "What to restore on this host: all, " + RecordKindArgument.DESCRIPTION)
  private String kindOrAll = RecordKindArgument.RecordKindFilterArgument.ALL;

  @Parameters(index = "1..*", paramLabel = "SCOPE", description = FarmOrTableArgument.DESCRIPTION)
  private List<String> scope = List.of();

  @Option(
      names = "--dry-run",
      description = "Report what would change, with sample records, and change nothing.")
  private boolean dryRun;

  @Option(
      names = "--last-known",
      description =
          "Restore from this member's local replica without contacting the cluster, and report the"
              + " replica's age.")
  private boolean lastKnown;

  @Option(
      names = "--force",
      description =
          "Write to Pound even while this member replicates that Pound's sessions to the cluster."
              + " Session changes during the write may be lost.")
  private boolean force;

  @Override
  protected int run(CliContext context) throws ControlException {
    ObjectNode request = CliContext.newRequest("write");
    ArrayNode kinds = request.putArray("kinds");
    if (kindOrAll.equals(RecordKindArgument.RecordKindFilterArgument.ALL)) {
      // The C++ ssyncdctl always prints a result line for these two kinds. The daemon adds the
      // other configured kinds.
      kinds.add(RecordKindArgument.HTTP).add(RecordKindArgument.RECENT);
      request.put("all", true);
    } else {
      kinds.add(kindOrAll);
    }
    FarmOrTableArgument.parseFarmTableOrMapName(scope, kindOrAll)
        .ifPresent(name -> request.put("scope", name));
    request.put("dryRun", dryRun).put("lastKnown", lastKnown).put("force", force);
    DaemonResponse response = context.sendLongRunningRequest(request, "writing");
    if (context.isJsonOutput()) {
      context.printJson(response.result());
    } else {
      WriteReportPrinter.print(response, kinds, context);
    }
    if (response.as(WriteResponse.class).lastKnown() && !lastKnown) {
      context.printNotice(
          "ssyncdctl: warning: There is no quorum, so the records come from this member's local"
              + " replica. To continue without the other member of the pair, restart this"
              + " daemon with ssyncd -M.");
    }
    return response.exitCode();
  }
}
