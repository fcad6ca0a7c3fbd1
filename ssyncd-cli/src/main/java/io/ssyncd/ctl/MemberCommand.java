package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;
import picocli.CommandLine.Spec;

/** {@code member add} and {@code member remove}. */
@Command(
    name = "member",
    subcommands = {MemberCommand.Add.class, MemberCommand.Remove.class},
    description = "Adds a member to the cluster, or removes one.")
final class MemberCommand implements Runnable {
  @ParentCommand private @Nullable Main main;
  @Spec private CommandSpec spec = CommandSpec.create();

  @Override
  public void run() {
    throw new ParameterException(spec.commandLine(), "a subcommand is required: add or remove");
  }

  private int ask(ObjectNode request, String done) throws ControlException {
    Main tool = Objects.requireNonNull(main);
    Answer answer = tool.askForSteps(request, "changing the membership");
    if (tool.json()) {
      tool.printJson(answer.result().put("version", 1));
    } else {
      tool.printUtf8(done + "\n");
    }
    return answer.exit();
  }

  /** {@code member add}. */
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
  static final class Add implements Callable<Integer> {
    @ParentCommand private @Nullable MemberCommand member;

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
    public Integer call() throws ControlException {
      return Objects.requireNonNull(member)
          .ask(
              Main.request("member-add")
                  .put("name", name)
                  .put("address", address)
                  .put("witness", witness),
              name + " is now a member. Start ssyncd on that host.");
    }
  }

  /** {@code member remove}. */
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
  static final class Remove implements Callable<Integer> {
    @ParentCommand private @Nullable MemberCommand member;

    @Parameters(index = "0", paramLabel = "NAME", description = "The member's name.")
    private String name = "";

    @Option(
        names = "--force",
        description = "Remove the member even if the remaining reachable members have no quorum.")
    private boolean force;

    @Override
    public Integer call() throws ControlException {
      return Objects.requireNonNull(member)
          .ask(
              Main.request("member-remove").put("name", name).put("force", force),
              name + " was removed from the cluster.");
    }
  }
}
