package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.Foreign;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** {@code clear}. */
@Command(
    name = "clear",
    description = {
      "Deletes the replicated records of one kind, farm, table or map.",
      "Forms: clear http [FARM], clear recent [TABLE], clear nft [FAMILY TABLE MAP].",
      "The kernel tables and maps are emptied on every running member. Pound keeps its own"
          + " sessions. On a terminal, the command asks for confirmation first."
    },
    footer = {
      "",
      "To delete the records of a single client, use ssyncdctl purge.",
      "",
      "Examples:",
      "  ssyncdctl clear http shop      delete the sessions of farm shop",
      "  ssyncdctl clear recent --yes   delete all xt_recent entries without a prompt",
      "",
      "Exit codes: 0 success; 65 no such farm, table or map; 75 no quorum."
    })
final class ClearCommand implements Callable<Integer> {
  @ParentCommand private @Nullable Main main;

  @Parameters(
      index = "0",
      paramLabel = "http|recent|nft",
      converter = KindWord.class,
      completionCandidates = KindWord.class,
      description =
          "What to delete: Pound sessions (http), xt_recent entries (recent) or nftables map"
              + " elements (nft).")
  private String kind = KindWord.HTTP;

  @Parameters(index = "1..*", paramLabel = "SCOPE", description = ScopeArgument.DESCRIPTION)
  private List<String> scope = List.of();

  @Option(names = "--yes", description = "Skip the confirmation prompt.")
  private boolean yes;

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(main);
    Optional<String> name = ScopeArgument.of(scope, kind);
    Nouns nouns = Nouns.of(kind);
    String where = name.map(one -> nouns.scope() + " " + one).orElse(nouns.all());
    String what = "the " + nouns.records() + " of " + where;
    if (!Question.agreed(yes, "Delete " + what + " on all members?", tool.err())) {
      tool.err().println("Cancelled. No records were deleted.");
      return 0;
    }
    ObjectNode request = Main.request("clear").put("kind", kind);
    name.ifPresent(n -> request.put("scope", n));
    Answer answer = tool.ask(request);
    if (tool.json()) {
      tool.printJson(answer.result().put("version", 1));
    } else {
      tool.err().println("Cleared " + what + ".");
      for (Map.Entry<String, JsonNode> table : answer.result().path("emptied").properties()) {
        tool.err()
            .println(
                nouns.scope()
                    + " "
                    + Foreign.shown(table.getKey())
                    + ": "
                    + table.getValue().asLong()
                    + " "
                    + nouns.cleared());
      }
    }
    return answer.exit();
  }
}
