package io.ssyncd.ctl.snapshot;

import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import picocli.CommandLine.Command;

/**
 * Implements {@code ssyncdctl snapshot}, whose subcommands back up and restore the replicated
 * records.
 */
@Command(
    name = "snapshot",
    subcommands = {
      SnapshotSaveCommand.class,
      SnapshotShowCommand.class,
      SnapshotRestoreCommand.class,
      SnapshotAbandonCommand.class
    },
    description = "Saves the replicated state to a file, or restores it.")
public final class SnapshotCommand extends BaseCommand {

  @Override
  protected int run(CliContext context) {
    throw usageError("a subcommand is required: save, show, restore or abandon");
  }
}
