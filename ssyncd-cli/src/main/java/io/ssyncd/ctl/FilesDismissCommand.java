package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** {@code files dismiss}. */
@Command(
    name = "dismiss",
    description = {
      "Clears the files-displaced warning of a file set on all members.",
      "That warning reports local edits that were overwritten and saved as conflict copies. The"
          + " copies stay in .ssyncd/aside. The file set's keep setting decides when ssyncd deletes"
          + " the oldest copies."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl files dismiss haproxy   run after you review the conflict copies",
      "",
      "Exit codes: 0 dismissed, or nothing to dismiss; 65 no such file set; 75 a",
      "member with conflict copies did not respond."
    })
final class FilesDismissCommand implements Callable<Integer> {
  @ParentCommand private @Nullable FilesCommand parent;

  @Parameters(index = "0", paramLabel = "SET", description = "The file set.")
  private String set = "";

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(parent).main();
    ObjectNode request = Main.request("files-dismiss").put("set", set);
    return tool.print(tool.askForSteps(request, "dismissing " + set), FilesText::dismissed);
  }
}
