package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** {@code data snapshot}. */
@Command(
    name = "snapshot",
    description = "Makes the leader take a snapshot now, if the dataset has changed.",
    footer = {
      "",
      "Examples:",
      "  ssyncdctl data snapshot www   run on any balancer",
      "",
      "Exit codes: 0 snapshot taken, or no changes; 65 refused; 75 retry later.",
      "The error message gives the reason."
    })
final class DataSnapshotCommand implements Callable<Integer> {
  @ParentCommand private @Nullable DataCommand parent;

  @Parameters(index = "0", paramLabel = "SET", description = "The name of the dataset.")
  private String set = "";

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(parent).main();
    ObjectNode request = Main.request("data-snapshot").put("set", set);
    return tool.print(
        tool.askForSteps(request, "taking a snapshot of " + set),
        end -> DataText.reached(end, "the newest snapshot of the dataset is"));
  }
}
