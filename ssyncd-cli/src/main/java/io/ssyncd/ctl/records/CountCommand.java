package io.ssyncd.ctl.records;

import io.ssyncd.cli.LegacyListingWriter;
import io.ssyncd.ctl.args.FarmOrTableArgument;
import io.ssyncd.ctl.args.RecordKindArgument;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Implements {@code ssyncdctl count}, which counts replicated records. */
@Command(
    name = "count",
    description = {
      "Counts the replicated records by service, table or map.",
      "Forms: count haproxy [TABLE], ${bundle:overrideScopeForms.count}, count http [FARM],"
          + " count recent [TABLE], count nft [FAMILY TABLE MAP]."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl count haproxy        count the entries of each stick table",
      "  ssyncdctl count haproxy shop   count the entries of stick table shop",
      "",
      "Exit codes: 0 success, even if there are no records; 65 no such stick table;",
      "75 this member was removed."
    })
public final class CountCommand extends BaseCommand {

  @Parameters(
      index = "0",
      paramLabel = "KIND",
      converter = RecordKindArgument.class,
      completionCandidates = RecordKindArgument.class,
      description = "What to count: " + RecordKindArgument.DESCRIPTION)
  private String kind = RecordKindArgument.HTTP;

  @Parameters(index = "1..*", paramLabel = "SCOPE", description = FarmOrTableArgument.DESCRIPTION)
  private List<String> scope = List.of();

  @Override
  protected int run(CliContext context) throws ControlException {
    Optional<String> name = FarmOrTableArgument.parseFarmTableOrMapName(scope, kind);
    return new RecordListing(context, LegacyListingWriter::writeRecordCount)
        .print(CliContext.newRequest("count"), kind, name);
  }
}
