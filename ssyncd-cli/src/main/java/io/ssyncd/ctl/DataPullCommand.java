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
    description = "Brings this member's copy to the newest generation, and waits for that.",
    footer = {
      "",
      "Examples:",
      "  ssyncdctl data pull www",
      "",
      "Exit codes: 0 it is here, 65 refused, 75 not now; the text says why."
    })
final class DataPullCommand implements Callable<Integer> {
  @ParentCommand private @Nullable DataCommand parent;

  @Parameters(index = "0", paramLabel = "SET", description = "Which.")
  private String set = "";

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(parent).main();
    ObjectNode request = Main.request("data-pull").put("set", set);
    return tool.print(
        tool.askForSteps(request, "pulling " + set),
        end -> DataText.reached(end, "this member holds generation"));
  }
}
