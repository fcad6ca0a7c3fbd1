package io.ssyncd.ctl.status;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.client.DaemonStartupWaiter;
import io.ssyncd.ctl.view.StatusText;
import io.ssyncd.daemon.control.api.ExitCode;
import java.time.Duration;
import java.time.Instant;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Implements {@code ssyncdctl status}, which shows whether the cluster is healthy and ready for a
 * failover.
 */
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
public final class StatusCommand extends BaseCommand {
  private static final int DEFAULT_MAX_ROWS = 10;

  /**
   * How long {@code status} allows a newly started daemon to contact the other members before it
   * reports that there is no quorum.
   */
  private static final Duration STARTUP_QUORUM_WAIT = Duration.ofSeconds(5);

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
      DaemonResponse response = fetchStatus(context);
      int rows = all ? Integer.MAX_VALUE : DEFAULT_MAX_ROWS;
      return context.printResponse(
          response,
          StatusResponse.class,
          status -> StatusText.format(status, response.exitCode(), Instant.now(), rows, verbose));
    } catch (ControlException e) {
      return reportFailure(context, e);
    }
  }

  /**
   * Requests the status. Retries briefly if a newly started daemon reports no quorum, because that
   * daemon may not have contacted the other members yet.
   */
  static DaemonResponse fetchStatus(CliContext context) throws ControlException {
    DaemonStartupWaiter starting = new DaemonStartupWaiter(STARTUP_QUORUM_WAIT);
    ObjectNode request = CliContext.newRequest("status").put("details", !context.isJsonOutput());
    DaemonResponse response = context.sendRequest(request);
    while (lacksQuorum(response) && starting.sleepIfDaemonIsStarting()) {
      response = context.sendRequest(request);
    }
    return response;
  }

  private static boolean lacksQuorum(DaemonResponse response) {
    return response.exitCode() == ExitCode.NO_QUORUM
        && !response.as(StatusResponse.class).members().isEmpty();
  }

  private static int reportFailure(CliContext context, ControlException e) {
    if (context.isJsonOutput()) {
      context.printJson(
          JsonNodeFactory.instance.objectNode().put("version", 1).put("error", e.errorCode()));
    } else {
      context.printNotice("ssyncdctl: " + e.getMessage());
    }
    return exitCodeFor(e);
  }

  /** Returns the exit code of {@code status} and {@code health} for a failed status request. */
  static int exitCodeFor(ControlException e) {
    return e.exitCode() == ExitCode.ABSENT ? ExitCode.NOT_RUNNING : ExitCode.UNKNOWN;
  }
}
