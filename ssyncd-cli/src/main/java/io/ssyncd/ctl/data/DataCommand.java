package io.ssyncd.ctl.data;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.DataDropResponse;
import io.ssyncd.cli.response.DataSnapshotResponse;
import io.ssyncd.cli.response.DataStatusResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.view.DatasetText;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements the {@code ssyncdctl data} subcommands. Without a subcommand, it runs {@code data
 * status}.
 */
@Command(
    name = "data",
    subcommands = {
      DataCommand.Status.class,
      DataCommand.Start.class,
      DataCommand.Snapshot.class,
      DataCommand.Pull.class,
      DataCommand.Drop.class
    },
    description = "Inspects and manages replicated ZFS or btrfs datasets.")
public final class DataCommand extends BaseCommand {

  @Override
  protected int run(CliContext context) throws ControlException {
    return new Status().run(context);
  }

  /** A subcommand whose first argument names the dataset. */
  abstract static class OnOneSet extends BaseCommand {
    @Parameters(index = "0", paramLabel = "SET", description = "The name of the dataset.")
    String set = "";

    ObjectNode request(String verb) {
      return CliContext.newRequest(verb).put("set", set);
    }

    /** Sends the request, and prints the outcome followed by the name of the resulting snapshot. */
    int send(CliContext context, ObjectNode request, String activity, String outcome)
        throws ControlException {
      return context.sendAndPrint(
          request,
          activity + " " + set,
          DataSnapshotResponse.class,
          result -> DatasetText.formatSnapshotResult(result, outcome));
    }
  }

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
  static final class Status extends BaseCommand {

    @Parameters(
        index = "0",
        arity = "0..1",
        paramLabel = "SET",
        description = "The name of the dataset (default: all datasets).")
    private String set = "";

    @Override
    protected int run(CliContext context) throws ControlException {
      return context.printResponse(
          context.sendRequest(CliContext.newRequest("data-status").put("set", set)),
          DataStatusResponse.class,
          DatasetText::formatStatus);
    }
  }

  @Command(
      name = "start",
      description = {
        "Starts replicating the leader's copy of a dataset.",
        "Run the command on the leader. The leader takes the first snapshot of the dataset."
            + " Until you run the command, ssyncd does not touch the dataset on any member."
            + " If the leader has only a replica, such as after a restore into a new cluster, its"
            + " newest snapshot becomes writable."
      },
      footer = {
        "",
        "Examples:",
        "  ssyncdctl data start www           run once, on the host that has the data",
        "  ssyncdctl data start www --force   restart replication from this host's data",
        "",
        "Exit codes: 0 started; 65 refused; 75 retry later. The error message",
        "gives the reason."
      })
  static final class Start extends OnOneSet {
    @Option(
        names = "--force",
        description =
            "Restart replication from this host's data, even if the dataset is already replicated."
                + " Each other member keeps its old replica as a separate, preserved copy.")
    private boolean force;

    @Override
    protected int run(CliContext context) throws ControlException {
      return send(
          context,
          request("data-start").put("force", force),
          "starting",
          "the dataset is now live (writable) on this member; replication starts from"
              + " snapshot");
    }
  }

  @Command(
      name = "snapshot",
      description = "Makes the leader take a snapshot now, if the dataset has changed.",
      footer = {
        "",
        "Examples:",
        "  ssyncdctl data snapshot www   run on any balancer",
        "",
        "Exit codes: 0 snapshot taken, or no changes; 65 refused; 75 retry later.",
        "The error message gives the reason."
      })
  static final class Snapshot extends OnOneSet {
    @Override
    protected int run(CliContext context) throws ControlException {
      return send(
          context,
          request("data-snapshot"),
          "taking a snapshot of",
          "the newest snapshot of the dataset is");
    }
  }

  @Command(
      name = "pull",
      description = "Brings this member's replica of a dataset up to date.",
      footer = {
        "",
        "Examples:",
        "  ssyncdctl data pull www",
        "",
        "Exit codes: 0 the replica is current; 65 refused; 75 retry later.",
        "The error message gives the reason."
      })
  static final class Pull extends OnOneSet {
    @Override
    protected int run(CliContext context) throws ControlException {
      return send(
          context,
          request("data-pull"),
          "pulling",
          "this member's replica is now at snapshot generation");
    }
  }

  @Command(
      name = "drop",
      description = {
        "Destroys a preserved copy of a dataset on this host.",
        "ssyncd preserves a copy when it may contain data that no other member has. On a terminal,"
            + " the command asks for confirmation first."
      },
      footer = {
        "",
        "Examples:",
        "  ssyncdctl data drop www.lost-7 --dry-run   list what would be destroyed",
        "  ssyncdctl data drop www.lost-7",
        "",
        "Exit codes: 0 success; 65 no such preserved copy; 75 retry later."
      })
  static final class Drop extends BaseCommand {

    @Parameters(
        index = "0",
        paramLabel = "NAME",
        description = "The name of the preserved dataset copy, as listed by ssyncdctl data status.")
    private String name = "";

    @Option(names = "--dry-run", description = "List what would be destroyed, and destroy nothing.")
    private boolean dryRun;

    @Option(names = "--yes", description = "Skip the confirmation prompt.")
    private boolean yes;

    @Override
    protected int run(CliContext context) throws ControlException {
      if (!yes
          && !dryRun
          && !context.confirm(
              "Permanently destroy " + name + "?", "Cancelled. Nothing was destroyed.")) {
        return 0;
      }
      ObjectNode request =
          CliContext.newRequest("data-drop").put("name", name).put("dryRun", dryRun);
      return context.sendAndPrint(
          request, "dropping " + name, DataDropResponse.class, DatasetText::formatDropResult);
    }
  }
}
