package io.ssyncd.ctl.files;

import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import picocli.CommandLine.Command;

/** Groups the {@code ssyncdctl files} subcommands, which manage file sets. */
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
public final class FilesCommand extends BaseCommand {

  @Override
  protected int run(CliContext context) {
    throw usageError("a subcommand is required: status, diff, write, history, restore or dismiss");
  }
}
