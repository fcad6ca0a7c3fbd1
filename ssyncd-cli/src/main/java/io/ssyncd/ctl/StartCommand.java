package io.ssyncd.ctl;

import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.ParentCommand;

/** {@code start}. */
@Command(
    name = "start",
    description = {
      "Starts replicating a farm, the xt_recent tables or the nftables maps.",
      "Forms: start http FARM, start recent, start nft.",
      "Replication starts for the whole cluster, and stays on after restarts and failovers."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl start http shop   replicate the sessions of farm shop",
      "  ssyncdctl start recent      replicate the xt_recent tables",
      "  ssyncdctl start nft         replicate the nftables maps",
      "",
      "Exit codes: 0 success; 65 no such farm; 75 no quorum."
    })
final class StartCommand implements Callable<Integer> {
  @ParentCommand private @Nullable Main main;
  @Mixin private FeedArguments feed = new FeedArguments();

  @Override
  public Integer call() throws ControlException {
    Main tool = Objects.requireNonNull(main);
    Answer answer = ask(tool);
    boolean first = answer.result().path("first").asBoolean();
    if (tool.json()) {
      tool.printJson(answer.result().put("version", 1));
    } else {
      boolean already = !first && !feed.http();
      tool.print(
          old(first), (already ? "Already replicating " : "Started replicating ") + feed + ".");
    }
    return answer.exit();
  }

  private String old(boolean first) {
    if (feed.http()) {
      return (first ? "starting http sync service\n" : "") + "http farm added";
    }
    return first ? "" : feed.kind() + " sync service is already running";
  }

  /** A refusal has an old text of its own. */
  private Answer ask(Main tool) throws ControlException {
    try {
      return tool.ask(feed.request("start"));
    } catch (ControlException e) {
      if (feed.http()
          && !tool.json()
          && !tool.isRead()
          && e.code().equals(ControlException.REFUSED)) {
        tool.printOld("error adding http farm listener");
      }
      throw e;
    }
  }
}
