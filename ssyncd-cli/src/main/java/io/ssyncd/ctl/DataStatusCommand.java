package io.ssyncd.ctl;

import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** {@code data status}. */
@Command(
    name = "status",
    description = {
      "Shows which member serves a dataset, and each replica's age.",
      "Replicas on unreachable members are listed too."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl data status",
      "  ssyncdctl data status www",
      "",
      "Exit codes: 0 the dataset is served and all replicas are current and reachable;",
      "65 any other state, or no such dataset; 78 no datasets are configured."
    })
final class DataStatusCommand implements Callable<Integer> {
  @ParentCommand private @Nullable DataCommand parent;

  @Parameters(
      index = "0",
      arity = "0..1",
      paramLabel = "SET",
      description = "The name of the dataset (default: all datasets).")
  private String set = "";

  @Override
  public Integer call() throws ControlException {
    return Objects.requireNonNull(parent).status(set);
  }
}
