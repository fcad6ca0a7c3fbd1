package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** {@code show}. */
@Command(
    name = "show",
    description = {
      "Lists the replicated records, or this member's role.",
      "Forms: show http [FARM], show recent [TABLE], show nft [FAMILY TABLE MAP], show mode."
    },
    footer = {
      "",
      "Pound's BASIC session keys contain passwords, so they are hidden. Keys of",
      "services that are missing from this host's pound.cfg are hidden too. Control",
      "characters are printed as \\xNN, and -o json gives the exact bytes.",
      "",
      "Listeners and services are numbered from 0, as in this host's Pound. Services",
      "that this Pound lacks are listed last. -o json adds ports and service names.",
      "",
      "Examples:",
      "  ssyncdctl show http shop               list the sessions of farm shop",
      "  ssyncdctl show recent                  list all xt_recent entries",
      "  ssyncdctl show nft inet shop clients   list the elements of one map",
      "  ssyncdctl show http --reveal           include secret session keys",
      "  ssyncdctl show mode                    print master or backup",
      "",
      "Exit codes: 0 success, even if there are no records; 77 no permission to use",
      "--reveal."
    })
final class ShowCommand implements Callable<Integer> {
  @ParentCommand private @Nullable Main main;

  @Parameters(
      index = "0",
      paramLabel = "http|recent|nft|mode",
      converter = KindWord.OrMode.class,
      completionCandidates = KindWord.OrMode.class,
      description =
          "The record kind to list. With the argument mode, the command prints this member's role"
              + " instead: master or backup.")
  private String what = KindWord.OrMode.MODE;

  @Parameters(index = "1..*", paramLabel = "SCOPE", description = ScopeArgument.DESCRIPTION)
  private List<String> scope = List.of();

  @Option(
      names = "--reveal",
      description =
          "Also print secret session keys. Only root, the daemon's user and the group in"
              + " control.secrets may do this. The daemon logs each use.")
  private boolean reveal;

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(main);
    Optional<String> name = ScopeArgument.of(scope, what);
    if (what.equals(KindWord.OrMode.MODE)) {
      Answer answer = tool.ask(Main.request("mode"));
      if (tool.json()) {
        tool.printJson(answer.result().put("version", 1));
      } else {
        tool.printOld(answer.result().path("mode").asText());
      }
      return answer.exit();
    }
    ObjectNode request = Main.request("show").put("kind", what);
    if (reveal) {
      request.put("reveal", true);
    }
    name.ifPresent(one -> request.put("scope", one));
    ItemPrinter plain = tool.json() ? new ItemPrinter.Json(tool) : OldPrinter.show(tool);
    ItemPrinter printer = Nothing.said(tool, what, name, plain);
    Answer answer = tool.ask(request, printer::item);
    printer.end();
    return answer.exit();
  }
}
