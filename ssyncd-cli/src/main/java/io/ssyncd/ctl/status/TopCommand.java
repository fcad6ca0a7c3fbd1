package io.ssyncd.ctl.status;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.TopResponse;
import io.ssyncd.ctl.client.BaseCommand;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.client.DaemonResponse;
import io.ssyncd.ctl.terminal.FullScreenTerminal;
import io.ssyncd.ctl.terminal.Terminal;
import io.ssyncd.ctl.view.ReplicationRates;
import io.ssyncd.ctl.view.TopScreenFormatter;
import java.io.IOException;
import java.time.Duration;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code ssyncdctl top}, a live view of replication rates, lag and record counts. */
@Command(
    name = "top",
    description = {
      "Monitors readiness, rates, lag, record counts and elections.",
      "Press q to quit. Without a terminal, or with --once, the command prints one report."
    },
    footer = {
      "",
      "Examples:",
      "  ssyncdctl top                          refresh until you press q",
      "  ssyncdctl top --once                   print one report",
      "  ssyncdctl -o json top --interval 10s   measure rates over 10 seconds",
      "",
      "Exit codes: 0 healthy; 1 degraded; 2 no quorum; 69 the daemon has stopped."
    })
public final class TopCommand extends BaseCommand {
  private static final int UNLIMITED_LINES = 10_000;
  private static final Duration MIN_INTERVAL = Duration.ofSeconds(1);
  private static final Duration MAX_INTERVAL = Duration.ofSeconds(60);

  @Option(
      names = "--once",
      description = "Measure rates for one interval, print one report and exit.")
  private boolean once;

  @Option(
      names = "--interval",
      paramLabel = "DURATION",
      defaultValue = "2s",
      description = "The refresh interval, from 1s to 60s (default: ${DEFAULT-VALUE}).")
  private Duration interval = Duration.ofSeconds(2);

  @Override
  protected int run(CliContext context) throws ControlException, InterruptedException {
    if (interval.compareTo(MIN_INTERVAL) < 0 || interval.compareTo(MAX_INTERVAL) > 0) {
      throw usageError("--interval must be between 1s and 60s");
    }
    Terminal terminal = Terminal.current();
    if (once
        || context.isJsonOutput()
        || !terminal.stdinIsTerminal()
        || !terminal.stdoutIsTerminal()) {
      return printOnce(context);
    }
    return terminal.supportsCursorMovement() ? runFullScreen(context) : printRepeatedly(context);
  }

  private static DaemonResponse fetchCurrentStatistics(CliContext context) throws ControlException {
    return context.sendRequest(CliContext.newRequest("top"));
  }

  private static ReplicationRates rates(DaemonResponse before, DaemonResponse after) {
    return ReplicationRates.betweenSamples(
        before.as(TopResponse.class), after.as(TopResponse.class));
  }

  private static String format(DaemonResponse before, DaemonResponse after, int lines) {
    return TopScreenFormatter.format(after.as(TopResponse.class), rates(before, after), lines);
  }

  private Integer printOnce(CliContext context) throws ControlException, InterruptedException {
    DaemonResponse before = fetchCurrentStatistics(context);
    Thread.sleep(interval.toMillis());
    DaemonResponse after = fetchCurrentStatistics(context);
    if (context.isJsonOutput()) {
      ReplicationRates rates = rates(before, after);
      ObjectNode document = after.result();
      ObjectNode node = document.putObject("rates");
      node.put("intervalMs", rates.interval().toMillis());
      node.put("entries", rates.logEntriesPerSecond());
      node.put("changes", rates.recordChangesPerSecond());
      node.put("events", rates.totalEventsPerSecond());
      context.printJson(document);
    } else {
      context.printUtf8(format(before, after, UNLIMITED_LINES));
    }
    return after.exitCode();
  }

  /**
   * Prints one report after another until interrupted. Used on terminals that cannot move the
   * cursor.
   */
  private Integer printRepeatedly(CliContext context)
      throws ControlException, InterruptedException {
    DaemonResponse before = fetchCurrentStatistics(context);
    while (true) {
      Thread.sleep(interval.toMillis());
      DaemonResponse after = fetchCurrentStatistics(context);
      context.printUtf8(format(before, after, UNLIMITED_LINES) + "\n");
      context.flush();
      before = after;
    }
  }

  private Integer runFullScreen(CliContext context) throws ControlException, InterruptedException {
    try (FullScreenTerminal screen = FullScreenTerminal.open(System.out, System.in)) {
      DaemonResponse before = fetchCurrentStatistics(context);
      DaemonResponse after = before;
      while (true) {
        int lines = screen.heightInLines();
        screen.draw(format(before, after, lines), lines);
        if (screen.awaitQuitKey(interval.toMillis())) {
          return after.exitCode();
        }
        before = after;
        after = fetchCurrentStatistics(context);
      }
    } catch (IOException e) {
      context.printNotice(
          "ssyncdctl: Cannot control the terminal, so printing one report instead: "
              + e.getMessage());
      return printOnce(context);
    }
  }
}
