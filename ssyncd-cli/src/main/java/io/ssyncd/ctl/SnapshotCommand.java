package io.ssyncd.ctl;

import picocli.CommandLine.Command;

/** {@code snapshot}. */
@Command(
    name = "snapshot",
    subcommands = {
      SnapshotSaveCommand.class,
      SnapshotShowCommand.class,
      SnapshotRestoreCommand.class,
      SnapshotAbandonCommand.class
    },
    description = "Saves the replicated records to a file, or restores them.")
final class SnapshotCommand extends BaseCommand {

  @Override
  protected int run(CliContext context) {
    throw usageError("a subcommand is required: save, show, restore or abandon");
  }
}
