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
    description = "Directories that all members hold equally: shows, compares, writes them.")
final class FilesCommand implements Runnable {
  @ParentCommand private @Nullable Main main;
  @Spec private CommandSpec spec = CommandSpec.create();

  @Override
  public void run() {
    throw new ParameterException(
        spec.commandLine(), "files what? status, diff, write, history, restore or dismiss");
  }

  Main main() {
    return Objects.requireNonNull(main);
  }
}
