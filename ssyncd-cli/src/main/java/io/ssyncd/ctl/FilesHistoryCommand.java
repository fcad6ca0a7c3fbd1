package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** {@code files history}. */
@Command(
    name = "history",
    description = "Lists the versions of a file set with author, time and outcome.",
    footer = {
      "",
      "Examples:",
      "  ssyncdctl files history haproxy",
      "  ssyncdctl files history haproxy certs/shop.pem   list changes to one file",
      "",
      "Exit codes: 0 success; 1 no stored version has the file; 65 no such file set."
    })
final class FilesHistoryCommand implements Callable<Integer> {
  @ParentCommand private @Nullable FilesCommand parent;

  @Parameters(index = "0", paramLabel = "SET", description = "The name of the file set.")
  private String set = "";

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "PATH",
      description =
          "List only versions that changed this file or directory. The path is relative to the file"
              + " set's directory.")
  private Optional<String> path = Optional.empty();

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(parent).main();
    ObjectNode request = Main.request("files-history").put("set", set);
    path.ifPresent(file -> request.put("path", file));
    return tool.print(tool.askForSteps(request, "reading versions"), FilesText::history);
  }
}
