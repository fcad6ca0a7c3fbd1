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
    description = "Where a set is live, and how old each copy is, also of members that are down.",
    footer = {
      "",
      "Examples:",
      "  ssyncdctl data status",
      "  ssyncdctl data status www",
      "",
      "Exit codes: 0 live, and all copies are the same and in reach,",
      "65 not, or no such set, 78 no datasets are configured."
    })
final class DataStatusCommand implements Callable<Integer> {
  @ParentCommand private @Nullable DataCommand parent;

  @Parameters(index = "0", arity = "0..1", paramLabel = "SET", description = "Else all sets.")
  private String set = "";

  @Override
  public Integer call() throws ControlException {
    return Objects.requireNonNull(parent).status(set);
  }
}
