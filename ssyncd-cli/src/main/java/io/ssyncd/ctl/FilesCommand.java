package io.ssyncd.ctl;

import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParentCommand;
import picocli.CommandLine.Spec;

/** {@code files}. */
@Command(
    name = "files",
    subcommands = {
      FilesStatusCommand.class,
      FilesDiffCommand.class,
      FilesWriteCommand.class,
      FilesHistoryCommand.class,
      FilesRestoreCommand.class,
      FilesDismissCommand.class
    },
    description = "Inspects, publishes and rolls back replicated file sets.")
final class FilesCommand implements Runnable {
  @ParentCommand private @Nullable Main main;
  @Spec private CommandSpec spec = CommandSpec.create();

  @Override
  public void run() {
    throw new ParameterException(
        spec.commandLine(),
        "a subcommand is required: status, diff, write, history, restore or dismiss");
  }

  Main main() {
    return Objects.requireNonNull(main);
  }
}
