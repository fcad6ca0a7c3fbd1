package io.ssyncd.ctl;

import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.ParentCommand;

/** {@code stop}. */
@Command(
    name = "stop",
    description = {
      "Stops replicating a farm, the xt_recent tables or the nftables maps.",
      "Forms: stop http FARM, stop recent, stop nft.",
      "The cluster keeps the records that it has already replicated."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl stop http shop   run before you shut down farm shop",
      "",
      "Exit codes: 0 success; 75 no quorum."
    })
final class StopCommand implements Callable<Integer> {
  @ParentCommand private @Nullable Main main;
  @Mixin private FeedArguments feed = new FeedArguments();

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(main);
    Answer answer = tool.ask(feed.request("stop"));
    boolean none = answer.result().path("first").asBoolean();
    if (tool.json()) {
      tool.printJson(answer.result().put("version", 1));
    } else if (none) {
      tool.print(
          feed.kind() + " sync service not running\n",
          "Replication of " + feed + " was already stopped.");
    } else {
      tool.print(
          feed.http() ? "http farm removed" : "stopping " + feed.kind() + " sync service\n",
          "Stopped replicating " + feed + ".");
    }
    return answer.exit();
  }
}
