package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** {@code data start}. */
@Command(
    name = "start",
    description = {
      "Makes what this member, the leader, holds the first generation of a set.",
      "Before that nothing of the set is touched on any member."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl data start www           once, where the data is",
      "  ssyncdctl data start www --force   begin anew from what is here",
      "",
      "Exit codes: 0 started, 65 refused, 75 not now; the text says why."
    })
final class DataStartCommand implements Callable<Integer> {
  @ParentCommand private @Nullable DataCommand parent;

  @Parameters(index = "0", paramLabel = "SET", description = "Which.")
  private String set = "";

  @Option(
      names = "--force",
      description = "Also if it was started before: the others set their copies aside.")
  private boolean force;

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(parent).main();
    ObjectNode request = Main.request("data-start").put("set", set).put("force", force);
    return tool.print(
        tool.askForSteps(request, "starting " + set),
        end -> DataText.reached(end, "live here, from generation"));
  }
}
