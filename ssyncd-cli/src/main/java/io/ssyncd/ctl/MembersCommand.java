package io.ssyncd.ctl;

import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ParentCommand;

/** {@code members}. */
@Command(
    name = "members",
    description = "Lists the members with their roles, lag and addresses.",
    footer = {
      "",
      "APPLIED is the index of the last log entry that the member has applied. LAG is",
      "the number of log entries that it is behind. CLOCK is how far its clock is",
      "ahead of this host's.",
      "",
      "Examples:",
      "  ssyncdctl members   print one line for each member",
      "",
      "Exit codes: 0 even if members are down. Use status or health for monitoring."
    })
final class MembersCommand implements Callable<Integer> {
  @ParentCommand private @Nullable Main main;

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(main);
    Answer answer = tool.ask(Main.request("members"));
    return tool.print(answer, result -> MembersText.of(result.path("members")));
  }
}
