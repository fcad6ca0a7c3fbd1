package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** {@code files diff}. */
@Command(
    name = "diff",
    description = {
      "Compares this host's files with a version or with another member.",
      "A plus marks lines that only this host has, and a minus lines that it lacks.",
      "Files that only their owner may read are listed without their lines."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl files diff haproxy          edits that are not published",
      "  ssyncdctl files diff haproxy lb2      against what lb2 has",
      "  ssyncdctl files diff haproxy 1042     against a version of files history",
      "",
      "Exit codes: 0 equal, 65 they differ, 75 that member does not answer,",
      "77 --reveal is root's."
    })
final class FilesDiffCommand implements Callable<Integer> {
  @ParentCommand private @Nullable FilesCommand parent;

  @Parameters(index = "0", paramLabel = "SET", description = "Which.")
  private String set = "";

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "MEMBER|VERSION",
      description = "Else the version that is live.")
  private Optional<String> of = Optional.empty();

  @Option(names = "--reveal", description = "Show private files too, such as keys; root may.")
  private boolean reveal;

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(parent).main();
    ObjectNode request = Main.request("files-diff").put("set", set).put("reveal", reveal);
    of.ifPresent(other -> request.put("of", other));
    return tool.print(tool.askForSteps(request, "comparing"), FilesDiffText::of);
  }
}
