package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** {@code data drop}. */
@Command(
    name = "drop",
    description = {
      "Destroys something that this host has set aside.",
      "Asks first on a terminal: no other member may have it."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl data drop www.lost-7 --dry-run   what would go",
      "  ssyncdctl data drop www.lost-7",
      "",
      "Exit codes: 0 done, 65 nothing of that name is set aside, 75 not now."
    })
final class DataDropCommand implements Callable<Integer> {
  @ParentCommand private @Nullable DataCommand parent;

  @Parameters(index = "0", paramLabel = "NAME", description = "As data status has it.")
  private String name = "";

  @Option(names = "--dry-run", description = "Say what would go, and destroy nothing.")
  private boolean dryRun;

  @Option(names = "--yes", description = "Do not ask.")
  private boolean yes;

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(parent).main();
    if (!Question.agreed(yes || dryRun, "destroy " + name + " for good?", tool.err())) {
      tool.err().println("nothing was destroyed");
      return 0;
    }
    ObjectNode request = Main.request("data-drop").put("name", name).put("dryRun", dryRun);
    return tool.print(tool.askForSteps(request, "dropping " + name), DataText::dropped);
  }
}
