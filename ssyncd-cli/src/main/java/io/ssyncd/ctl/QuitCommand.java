package io.ssyncd.ctl;

import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ParentCommand;

/** {@code quit}. */
@Command(
    name = "quit",
    description = {
      "Stops the daemon, even if no other member can take over.",
      "If this member is the leader, it first tries to transfer leadership. The command waits up to"
          + " 15 s for the process to exit, or up to 135 s if datasets are configured."
    },
    footer = {"", "Examples:", "  ssyncdctl quit   stop the daemon on this host"})
final class QuitCommand implements Callable<Integer> {
  @ParentCommand private @Nullable Main main;

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(main);
    Answer answer = tool.ask(Main.request("quit"));
    DaemonEnd.await(tool, answer.result());
    if (tool.json()) {
      tool.printJson(answer.result().put("version", 1));
    }
    return answer.exit();
  }
}
