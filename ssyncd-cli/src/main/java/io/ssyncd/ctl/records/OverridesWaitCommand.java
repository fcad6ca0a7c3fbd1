package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.OverridesWaitResponse;
import io.ssyncd.cli.response.OverridesWaitResponse.Balancer;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.terminal.TerminalProgressLine;
import io.ssyncd.daemon.control.api.ExitCode;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code ssyncdctl overrides wait}. It polls, and thus outlasts a daemon's restart. */
@Command(
    name = "wait",
    description = {
      "Waits until a server has a state on all balancers.",
      "Each balancer reads its own HAProxy. One that cannot be asked prevents success, because it"
          + " may still serve clients. The command changes nothing.",
      "A drained server still receives sticky clients. Before you stop it, put it into maintenance"
          + " and wait with --state maint --idle."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl overrides wait web/app1 --idle --timeout 10m",
      "  ssyncdctl overrides wait web/app1 --state maint --idle",
      "  ssyncdctl overrides wait web/app1 --state ready --skip lb3",
      "",
      "Exit codes: 0 success; 1 this balancer has no such server; 75 timeout; 78 this",
      "member does not replicate server states."
    })
final class OverridesWaitCommand extends BaseCommand {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  /** The shortest time between two lines of progress without a terminal. */
  private static final Duration LINE_INTERVAL = Duration.ofSeconds(5);

  /**
   * The time after the timeout in which the daemon can still name the balancers that do not
   * respond.
   */
  private static final Duration LAST_RESPONSE = Duration.ofSeconds(7);

  enum State {
    DRAIN,
    MAINT,
    READY;

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  @Parameters(
      paramLabel = "BACKEND/SERVER",
      description = "The server's name on this balancer, or BACKEND/ADDRESS:PORT.")
  private String target = "";

  @Option(
      names = "--state",
      paramLabel = "STATE",
      description =
          "drain (the default), maint or ready. Maintenance also counts as drain. A ready server"
              + " must pass its health checks.")
  private State state = State.DRAIN;

  @Option(
      names = "--idle",
      description = "Also wait until the server has no sessions or queued requests.")
  private boolean idle;

  @Option(
      names = "--skip",
      paramLabel = "MEMBER",
      split = ",",
      description = "Do not ask these balancers. Use this for one that serves no clients.")
  private List<String> skip = List.of();

  @Option(
      names = "--timeout",
      paramLabel = "DURATION",
      defaultValue = "5m",
      description = "How long to wait, or 0 to ask once (default: ${DEFAULT-VALUE}).")
  private Duration timeout = Duration.ZERO;

  @Override
  protected int run(CliContext context) throws ControlException, InterruptedException {
    String[] names = target.replace("[", "").replace("]", "").split("/", -1);
    if (names.length != 2 || !Stream.of(names).allMatch(name -> name.matches("[!-~]+"))) {
      throw usageError("expected BACKEND/SERVER, such as web/app1");
    }
    if (idle && state == State.READY) {
      throw usageError("--idle needs --state drain or --state maint");
    }
    ObjectNode request =
        CliContext.newRequest("overrides-wait")
            .put("backend", names[0])
            .put("server", names[1])
            .put("state", state.toString())
            .put("idle", idle);
    skip.forEach(request.putArray("skip")::add);
    DaemonResponse response;
    try (TerminalProgressLine progress = context.startProgress("waiting")) {
      response = poll(context, request, progress);
    }
    OverridesWaitResponse result = response.as(OverridesWaitResponse.class);
    int exitCode =
        context.printResponse(
            response,
            OverridesWaitResponse.class,
            last -> describe(last.balancers(), target + " on ", "\n") + "\n");
    String pending = names(result.balancersWith("pending"));
    if (!pending.isEmpty()) {
      context
          .err()
          .printf(
              "ssyncdctl: Timed out waiting for %s on %s. If its state differs between balancers,"
                  + " send the command to the cluster socket, and check ssyncdctl status.%n",
              target, pending);
    }
    String unknown = names(result.balancersWith("unknown"));
    if (!unknown.isEmpty()) {
      context
          .err()
          .printf(
              "ssyncdctl: Could not ask %s. If no clients are served there, add --skip %s.%n",
              unknown, unknown.replace(" ", ""));
    }
    return exitCode;
  }

  /** Returns the first successful response, or the last one at the timeout. */
  private DaemonResponse poll(CliContext context, ObjectNode request, TerminalProgressLine progress)
      throws ControlException, InterruptedException {
    long deadline = System.nanoTime() + TimeUnit.NANOSECONDS.convert(timeout);
    long nextLine = System.nanoTime() + POLL_INTERVAL.toNanos();
    String printed = "";
    for (boolean first = true; ; first = false) {
      String detail;
      try {
        DaemonResponse response =
            context.sendRequestWithin(
                request, LAST_RESPONSE.plusNanos(Math.max(0, deadline - System.nanoTime())));
        if (response.exitCode() == ExitCode.OK || System.nanoTime() - deadline >= 0) {
          return response;
        }
        OverridesWaitResponse result = response.as(OverridesWaitResponse.class);
        request.put("server", result.server()).put("address", result.address());
        detail = describe(result.balancersWith("pending", "unknown"), "", "; ");
      } catch (ControlException e) {
        // A restarting daemon refuses requests in several ways until its endpoint is open.
        boolean temporary =
            first
                ? e.exitCode() == ExitCode.TRY_AGAIN
                : e.exitCode() != ExitCode.USAGE && e.exitCode() != ExitCode.NOT_FOUND;
        if (!temporary || System.nanoTime() - deadline >= 0) {
          throw e;
        }
        detail = TerminalEscaper.escape(String.valueOf(e.getMessage()));
      }
      progress.setDetail(detail);
      if (!progress.isVisible() && !detail.equals(printed) && System.nanoTime() - nextLine >= 0) {
        context.printNotice("Waiting for " + target + ": " + detail);
        printed = detail;
        nextLine = System.nanoTime() + LINE_INTERVAL.toNanos();
      }
      Thread.sleep(POLL_INTERVAL.toMillis());
    }
  }

  private static String describe(List<Balancer> balancers, String prefix, String separator) {
    return balancers.stream()
        .map(each -> TerminalEscaper.escape(prefix + each.name() + ": " + each.text()))
        .collect(Collectors.joining(separator));
  }

  private static String names(List<Balancer> balancers) {
    return TerminalEscaper.escape(
        balancers.stream().map(Balancer::name).collect(Collectors.joining(", ")));
  }
}
