package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** {@code data pull}. */
@Command(
    name = "pull",
    description = "Brings this member's replica of a dataset up to date.",
    footer = {
      "",
      "Examples:",
      "  ssyncdctl data pull www",
      "",
      "Exit codes: 0 the replica is current; 65 refused; 75 retry later.",
      "The error message gives the reason."
    })
final class DataPullCommand implements Callable<Integer> {
  @ParentCommand private @Nullable DataCommand parent;

  @Parameters(index = "0", paramLabel = "SET", description = "The name of the dataset.")
  private String set = "";

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(parent).main();
    ObjectNode request = Main.request("data-pull").put("set", set);
    return tool.print(
        tool.askForSteps(request, "pulling " + set),
        end -> DataText.reached(end, "this member's replica is now at snapshot generation"));
  }
}
