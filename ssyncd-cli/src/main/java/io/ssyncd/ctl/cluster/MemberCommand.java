package io.ssyncd.ctl.cluster;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code ssyncdctl member}, whose subcommands change the cluster membership. */
@Command(
    name = "member",
    subcommands = {MemberCommand.Add.class, MemberCommand.Remove.class},
    description = "Adds a member to the cluster, or removes one.")
public final class MemberCommand extends BaseCommand {

  @Override
  protected int run(CliContext context) {
    throw usageError("a subcommand is required: add or remove");
  }

  private static int sendMembershipChange(
      CliContext context, ObjectNode request, String successMessage) throws ControlException {
    DaemonResponse response =
        context.sendRequestAndShowProgress(request, "changing the membership");
    if (context.isJsonOutput()) {
      context.printJsonWithFormatVersion(response.result());
    } else {
      context.printUtf8(successMessage + "\n");
    }
    return response.exitCode();
  }

  @Command(
      name = "add",
      description = {"Adds a member, or changes an existing member's address."},
      footer = {
        "",
        "The new member needs an empty data directory, and a configuration that lists",
        "itself and at least one other member. It copies the replicated state",
        "automatically, and becomes a voter when it has caught up.",
        "",
        "Examples:",
        "  ssyncdctl member add lb4 10.0.0.4:7777",
        "  ssyncdctl member add w1 10.0.0.9:7777 --witness",
        "",
        "Exit codes: 0 success; 64 invalid address; 75 there is no quorum, or another",
        "membership change is in progress."
      })
  static final class Add extends BaseCommand {

    @Parameters(index = "0", paramLabel = "NAME", description = "The member's name.")
    private String name = "";

    @Parameters(
        index = "1",
        paramLabel = "HOST:PORT",
        description = "The address on which the member listens for cluster traffic.")
    private String address = "";

    @Option(
        names = "--witness",
        description = "Add a witness, which votes but never serves clients.")
    private boolean witness;

    @Override
    protected int run(CliContext context) throws ControlException {
      return sendMembershipChange(
          context,
          CliContext.newRequest("member-add")
              .put("name", name)
              .put("address", address)
              .put("witness", witness),
          name + " is now a member. Start ssyncd on that host.");
    }
  }

  @Command(
      name = "remove",
      description = "Removes a member. A leader first transfers its leadership.",
      footer = {
        "",
        "Examples:",
        "  ssyncdctl member remove lb2   works whether lb2 is up or down",
        "",
        "Exit codes: 0 success; 75 refused, because the remaining members would have no",
        "quorum."
      })
  static final class Remove extends BaseCommand {

    @Parameters(index = "0", paramLabel = "NAME", description = "The member's name.")
    private String name = "";

    @Option(
        names = "--force",
        description = "Remove the member even if the remaining reachable members have no quorum.")
    private boolean force;

    @Override
    protected int run(CliContext context) throws ControlException {
      return sendMembershipChange(
          context,
          CliContext.newRequest("member-remove").put("name", name).put("force", force),
          name + " was removed from the cluster.");
    }
  }
}
