package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.TopResponse;
import java.io.IOException;
import java.time.Duration;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code ssyncdctl top}, a live view of replication rates, lag and record counts. */
@Command(
    name = "top",
    description = {
      "Monitors replication rates, lag, record counts and elections.",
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
final class TopCommand extends BaseCommand {
  private static final int ALL = 10_000;
  private static final Duration SHORTEST = Duration.ofSeconds(1);
  private static final Duration LONGEST = Duration.ofSeconds(60);

  @Option(
      names = "--once",
      description = "Measure rates for one interval, print one report and exit.")
  private boolean once;

  @Option(
      names = "--interval",
      paramLabel = "DURATION",
      defaultValue = "2s",
      converter = Span.class,
      description = "The refresh interval, from 1s to 60s (default: ${DEFAULT-VALUE}).")
  private Duration interval = Duration.ofSeconds(2);

  @Override
  protected int run(CliContext context) throws ControlException, InterruptedException {
    if (interval.compareTo(SHORTEST) < 0 || interval.compareTo(LONGEST) > 0) {
      throw usageError("--interval must be between 1s and 60s");
    }
    Terminal terminal = Terminal.own();
    if (once || context.isJson() || !terminal.in() || !terminal.out()) {
      return once(context);
    }
    return terminal.moves() ? live(context) : again(context);
  }

  private Answer look(CliContext context) throws ControlException {
    return context.send(CliContext.newRequest("top"));
  }

  private Integer once(CliContext context) throws ControlException, InterruptedException {
    Answer before = look(context);
    Thread.sleep(interval.toMillis());
    Answer after = look(context);
    Rates rates = Rates.between(sample(before), sample(after));
    if (context.isJson()) {
      ObjectNode document = after.result();
      ObjectNode node = document.putObject("rates");
      node.put("intervalMs", rates.interval().toMillis());
      node.put("entries", rates.entries());
      node.put("changes", rates.changes());
      node.put("events", rates.allEvents());
      context.printJson(document);
    } else {
      context.printUtf8(TopText.of(sample(after), rates, ALL));
    }
    return after.exit();
  }

  /**
   * Prints one report after another until interrupted. Used on terminals that cannot move the
   * cursor.
   */
  private Integer again(CliContext context) throws ControlException, InterruptedException {
    Answer before = look(context);
    while (true) {
      Thread.sleep(interval.toMillis());
      Answer after = look(context);
      Rates rates = Rates.between(sample(before), sample(after));
      context.printUtf8(TopText.of(sample(after), rates, ALL) + "\n");
      context.flush();
      before = after;
    }
  }

  private Integer live(CliContext context) throws ControlException, InterruptedException {
    try (Screen screen = Screen.open(System.out, System.in)) {
      Answer before = look(context);
      Rates rates = Rates.between(sample(before), sample(before));
      while (true) {
        int lines = screen.lines();
        screen.draw(TopText.of(sample(before), rates, lines), lines);
        if (screen.isLeft(interval.toMillis())) {
          return before.exit();
        }
        Answer after = look(context);
        rates = Rates.between(sample(before), sample(after));
        before = after;
      }
    } catch (IOException e) {
      context
          .err()
          .println(
              "ssyncdctl: Cannot control the terminal, so printing one report instead: "
                  + e.getMessage());
      return once(context);
    }
  }

  private static TopResponse sample(Answer answer) {
    return new TopResponse(answer.result());
  }
}
