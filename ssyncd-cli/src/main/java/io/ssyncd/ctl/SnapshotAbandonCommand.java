package io.ssyncd.ctl;

import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ParentCommand;

/** {@code snapshot abandon}. */
@Command(
    name = "abandon",
    description = {
      "Discards the partial data of an interrupted snapshot restore.",
      "The cluster's replicated records are not changed."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl snapshot abandon   run after an interrupted restore",
      "",
      "Exit codes: 0 success; 75 no quorum."
    })
final class SnapshotAbandonCommand implements Callable<Integer> {
  @ParentCommand private @Nullable SnapshotCommand parent;

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(parent).main();
    Answer answer = tool.ask(Main.request("snapshot-abandon"));
    if (tool.json()) {
      tool.printJson(answer.result().put("version", 1));
    } else if (!answer.result().path("abandoned").asBoolean()) {
      tool.err().println("There is no unfinished restore to discard.");
    }
    return answer.exit();
  }
}
