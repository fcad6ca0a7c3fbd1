package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** {@code count}. */
@Command(
    name = "count",
    description = {
      "Counts the replicated records by service, table or map.",
      "Forms: count http [FARM], count recent [TABLE], count nft [FAMILY TABLE MAP]."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl count http        count sessions by farm and service",
      "  ssyncdctl count http shop   count the sessions of farm shop",
      "  ssyncdctl count recent      count entries by xt_recent table",
      "  ssyncdctl count nft         count elements by nftables map",
      "",
      "Exit codes: 0 success, even if there are no records."
    })
final class CountCommand implements Callable<Integer> {
  @ParentCommand private @Nullable Main main;

  @Parameters(
      index = "0",
      paramLabel = "http|recent|nft",
      converter = KindWord.class,
      completionCandidates = KindWord.class,
      description =
          "What to count: Pound sessions (http), xt_recent entries (recent) or nftables map"
              + " elements (nft).")
  private String kind = KindWord.HTTP;

  @Parameters(index = "1..*", paramLabel = "SCOPE", description = ScopeArgument.DESCRIPTION)
  private List<String> scope = List.of();

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(main);
    ObjectNode request = Main.request("count").put("kind", kind);
    Optional<String> name = ScopeArgument.of(scope, kind);
    name.ifPresent(one -> request.put("scope", one));
    ItemPrinter plain = tool.json() ? new ItemPrinter.Json(tool) : OldPrinter.count(tool);
    ItemPrinter printer = Nothing.said(tool, kind, name, plain);
    Answer answer = tool.ask(request, printer::item);
    printer.end();
    return answer.exit();
  }
}
