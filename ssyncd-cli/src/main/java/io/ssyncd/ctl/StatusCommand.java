package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.ClusterView;
import io.ssyncd.daemon.control.Exit;
import java.time.Duration;
import java.time.Instant;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code status}. */
@Command(
    name = "status",
    description = "Shows whether the cluster is healthy and ready for a failover.",
    footer = {
      "",
      "Examples:",
      "  ssyncdctl status             show cluster health, members and warnings",
      "  ssyncdctl status --verbose   add internal states and counters",
      "  ssyncdctl -o json status     print a stable format for scripts",
      "",
      "Exit codes: 0 healthy; 1 degraded; 2 no quorum; 3 the daemon is not running; 4",
      "unknown (permission denied, or no response)."
    })
final class StatusCommand extends BaseCommand {
  private static final int MOST_ROWS = 10;

  /** By then a member that was started has heard of a majority, if there is one. */
  private static final Duration TO_HEAR = Duration.ofSeconds(5);

  @Option(
      names = "--all",
      description =
          "List all members, farms, tables and maps. By default, each list stops after ten.")
  private boolean all;

  @Option(
      names = {"-v", "--verbose"},
      description =
          "Add Raft terms and indexes, internal states, keepalived track file values and write"
              + " counts.")
  private boolean verbose;

  @Override
  protected int run(CliContext context) throws ControlException {
    try {
      Answer answer = ask(context);
      int rows = all ? Integer.MAX_VALUE : MOST_ROWS;
      Verbosity verbosity = verbose ? Verbosity.VERBOSE : Verbosity.NORMAL;
      return context.print(answer, status -> StatusText.of(answer, Instant.now(), rows, verbosity));
    } catch (ControlException e) {
      return absent(context, e);
    }
  }

  /**
   * The status; of a daemon that has just been started once it has heard the others, for until then
   * it knows of no majority.
   */
  static Answer ask(CliContext context) throws ControlException {
    StartingDaemon starting = new StartingDaemon(TO_HEAR);
    ObjectNode request = CliContext.newRequest("status").put("details", !context.isJson());
    Answer answer = context.send(request);
    while (lacksQuorum(answer) && starting.awaited()) {
      answer = context.send(request);
    }
    return answer;
  }

  private static boolean lacksQuorum(Answer answer) {
    return answer.exit() == Exit.NO_QUORUM && !new ClusterView(answer.result()).members().isEmpty();
  }

  private static int absent(CliContext context, ControlException e) {
    if (context.isJson()) {
      context.printJson(
          JsonNodeFactory.instance.objectNode().put("version", 1).put("error", e.code()));
    } else {
      context.err().println("ssyncdctl: " + e.getMessage());
    }
    return exit(e);
  }

  /** Of {@code status} and {@code health}, where no status came. */
  static int exit(ControlException e) {
    return e.exit() == Exit.ABSENT ? Exit.NOT_RUNNING : Exit.UNKNOWN;
  }
}
