package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;
import picocli.CommandLine.Spec;

/** {@code files restore}. */
@Command(
    name = "restore",
    description = {
      "Rolls a file set back to an earlier version on all members.",
      "Each member validates the restored files and reloads the service that uses them. On a"
          + " terminal, the command asks for confirmation first."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl files restore haproxy                restore the previous version",
      "  ssyncdctl files restore haproxy 1042           restore version 1042",
      "  ssyncdctl files restore haproxy --last-known   roll back on this host only",
      "",
      "Exit codes: 0 the files are in use; 65 a member refused the files; 75 there is",
      "no quorum, or another version of the file set was published first."
    })
final class FilesRestoreCommand implements Callable<Integer> {
  @ParentCommand private @Nullable FilesCommand parent;
  @Spec private CommandSpec spec = CommandSpec.create();

  @Parameters(index = "0", paramLabel = "SET", description = "The name of the file set.")
  private String set = "";

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "VERSION",
      description =
          "A version number from ssyncdctl files history (default: the version before the file"
              + " set's current one).")
  private Optional<Long> version = Optional.empty();

  @Option(
      names = "--last-known",
      description =
          "Restore the newest version of the file set that this host has stored, and leave the"
              + " other members unchanged. Works without a quorum.")
  private boolean lastKnown;

  @Option(names = "--yes", description = "Skip the confirmation prompt.")
  private boolean yes;

  @Override
  public Integer call() throws ControlException {
    if (lastKnown && version.isPresent()) {
      throw new ParameterException(
          spec.commandLine(),
          "--last-known restores the newest version of the file set that this host has stored, so"
              + " omit VERSION");
    }
    Main tool = Objects.requireNonNull(parent).main();
    String what = version.map(number -> "version " + number).orElse("the previous version");
    String question =
        lastKnown
            ? "Replace this host's files of " + set + " with the newest locally stored version?"
            : "Replace the files of " + set + " on all members with " + what + "?";
    if (!Question.agreed(yes, question, tool.err())) {
      tool.err().println("Cancelled. Nothing was restored.");
      return 0;
    }
    ObjectNode request = Main.request("files-restore").put("set", set).put("lastKnown", lastKnown);
    version.ifPresent(number -> request.put("number", number));
    return tool.print(tool.askForSteps(request, "restoring " + set), FilesText::published);
  }
}
