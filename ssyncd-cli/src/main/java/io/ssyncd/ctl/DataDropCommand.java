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
      "Destroys a preserved copy of a dataset on this host.",
      "ssyncd preserves a copy when it may contain data that no other member has. On a terminal,"
          + " the command asks for confirmation first."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl data drop www.lost-7 --dry-run   list what would be destroyed",
      "  ssyncdctl data drop www.lost-7",
      "",
      "Exit codes: 0 success; 65 no such preserved copy; 75 retry later."
    })
final class DataDropCommand implements Callable<Integer> {
  @ParentCommand private @Nullable DataCommand parent;

  @Parameters(
      index = "0",
      paramLabel = "NAME",
      description = "The name of the preserved dataset copy, as listed by ssyncdctl data status.")
  private String name = "";

  @Option(names = "--dry-run", description = "List what would be destroyed, and destroy nothing.")
  private boolean dryRun;

  @Option(names = "--yes", description = "Skip the confirmation prompt.")
  private boolean yes;

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(parent).main();
    if (!Question.agreed(yes || dryRun, "Permanently destroy " + name + "?", tool.err())) {
      tool.err().println("Cancelled. Nothing was destroyed.");
      return 0;
    }
    ObjectNode request = Main.request("data-drop").put("name", name).put("dryRun", dryRun);
    return tool.print(tool.askForSteps(request, "dropping " + name), DataText::dropped);
  }
}
