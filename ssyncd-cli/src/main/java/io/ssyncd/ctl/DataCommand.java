package io.ssyncd.ctl;

import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ParentCommand;

/** {@code data}; alone it is {@code data status}. */
@Command(
    name = "data",
    subcommands = {
      DataStatusCommand.class,
      DataStartCommand.class,
      DataSnapshotCommand.class,
      DataPullCommand.class,
      DataDropCommand.class
    },
    description = "Inspects and manages replicated ZFS or btrfs datasets.")
final class DataCommand implements Callable<Integer> {
  @ParentCommand private @Nullable Main main;

  @Override
  public Integer call() throws ControlException {
    return status("");
  }

  /** Prints how a set stands; without a name, all. */
  int status(String set) throws ControlException {
    return main().print(main().ask(Main.request("data-status").put("set", set)), DataText::status);
  }

  Main main() {
    return Objects.requireNonNull(main);
  }
}
