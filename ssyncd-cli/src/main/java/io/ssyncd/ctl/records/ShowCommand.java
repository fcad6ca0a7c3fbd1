package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.LegacyListingWriter;
import io.ssyncd.cli.response.ShowModeResponse;
import io.ssyncd.ctl.args.FarmOrTableArgument;
import io.ssyncd.ctl.args.RecordKindArgument;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code ssyncdctl show}, which lists replicated records or prints this member's role.
 */
@Command(
    name = "show",
    description = {
      "Lists the replicated records, or this member's role.",
      "Forms: show haproxy [TABLE], ${bundle:overrideScopeForms.show}, show http [FARM],"
          + " show recent [TABLE], show nft [FAMILY TABLE MAP], show mode."
    },
    footer = {
      "",
      "Keys that may be secret are hidden: HAProxy's string and binary keys, Pound's",
      "BASIC keys, and the keys of services that this host's pound.cfg lacks. Control",
      "characters are printed as \\xNN, and -o json gives the exact bytes.",
      "",
      "A stick table of a peers section is /NAME or SECTION/NAME. If you name a summed",
      "table, each balancer's own counters are listed.",
      "",
      "Listeners and services are numbered from 0, as in this host's Pound. Services",
      "that this Pound lacks are listed last. -o json adds ports and service names.",
      "",
      "Examples:",
      "  ssyncdctl show haproxy shop            list the entries of stick table shop",
      "  ssyncdctl show haproxy --reveal        include secret session keys",
      "  ssyncdctl show nft inet shop clients   list the elements of one map",
      "  ssyncdctl show mode                    print master or backup",
      "",
      "Exit codes: 0 success, even if there are no records; 65 no such stick table;",
      "75 this member was removed; 77 no permission to use --reveal."
    })
public final class ShowCommand extends BaseCommand {

  @Parameters(
      index = "0",
      paramLabel = "KIND|mode",
      converter = RecordKindArgument.ShowCommandArgument.class,
      completionCandidates = RecordKindArgument.ShowCommandArgument.class,
      description =
          "What to list: "
              + RecordKindArgument.DESCRIPTION
              + " With the argument mode, the command prints this member's role instead: master or"
              + " backup.")
  private String kindOrMode = RecordKindArgument.ShowCommandArgument.MODE;

  @Parameters(index = "1..*", paramLabel = "SCOPE", description = FarmOrTableArgument.DESCRIPTION)
  private List<String> scope = List.of();

  @Option(
      names = "--reveal",
      description =
          "Also print secret session keys and the contents of maps. Only root, the daemon's user"
              + " and the group in control.secrets may do this. The daemon logs each use.")
  private boolean reveal;

  @Override
  protected int run(CliContext context) throws ControlException {
    Optional<String> name = FarmOrTableArgument.parseFarmTableOrMapName(scope, kindOrMode);
    if (kindOrMode.equals(RecordKindArgument.ShowCommandArgument.MODE)) {
      DaemonResponse response = context.sendRequest(CliContext.newRequest("mode"));
      if (context.isJsonOutput()) {
        context.printJsonWithFormatVersion(response.result());
      } else {
        context.printInLegacyFormat(response.as(ShowModeResponse.class).mode());
      }
      return response.exitCode();
    }
    ObjectNode request = CliContext.newRequest("show");
    if (reveal) {
      request.put("reveal", true);
    }
    return new RecordListing(context, LegacyListingWriter::writeRecord)
        .print(request, kindOrMode, name);
  }
}
