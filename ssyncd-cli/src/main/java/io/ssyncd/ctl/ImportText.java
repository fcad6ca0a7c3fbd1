package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.Foreign;
import io.ssyncd.cli.response.CountItem;
import io.ssyncd.cli.response.ImportReport;
import io.ssyncd.cli.response.ImportReport.KindCounts;
import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Prints the progress of {@code ssyncdctl import} on one updating terminal line, followed by a
 * final report. On Ctrl-C, this class asks the daemon to stop the import and prints the daemon's
 * partial report.
 */
final class ImportText implements ControlClient.Items, AutoCloseable {
  /**
   * How long the shutdown hook waits for the final report before printing the last progress report
   * instead.
   */
  private static final Duration ENDING = Duration.ofSeconds(10);

  private static final String RENEW = "\r\u001b[K";

  private final CliContext context;
  private final boolean terminal = Terminal.own().err() && Terminal.own().moves();
  private final Thread interrupted = Threads.newThread("import-stopped", this::stopped);
  private final CountDownLatch over = new CountDownLatch(1);

  /** Asks the daemon to stop the import. Null until the import request has been sent. */
  private volatile ControlClient.@Nullable Enough enough;

  private volatile @Nullable ObjectNode last;
  private volatile boolean done;

  ImportText(CliContext context) {
    this.context = context;
    Runtime.getRuntime().addShutdownHook(interrupted);
  }

  @Override
  public void asked(ControlClient.Enough how) {
    enough = how;
  }

  @Override
  public void take(ObjectNode report) {
    last = report;
    if (terminal) {
      context.err().print(RENEW + line(new ImportReport(report)));
      context.err().flush();
    }
  }

  void done(ObjectNode report) {
    done = true;
    print(report);
  }

  /**
   * Called by the shutdown hook to stop the import and wait for its report. Returns at once if the
   * import request was never sent.
   */
  void stopped() {
    ControlClient.Enough asked = enough;
    if (asked == null) {
      return;
    }
    try {
      asked.say();
      boolean unused = over.await(ENDING.toMillis(), TimeUnit.MILLISECONDS);
    } catch (IOException gone) {
      context
          .err()
          .println(
              "ssyncdctl: Lost the connection to the daemon ("
                  + IoReason.of(gone)
                  + "). Showing its last progress report.");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    ObjectNode report = last;
    if (!done && report != null) {
      print(report);
    }
  }

  private void print(ObjectNode report) {
    if (terminal) {
      context.err().print(RENEW);
      context.err().flush();
    }
    if (context.isJson()) {
      context.printJson(report);
    } else {
      report(new ImportReport(report)).forEach(line -> context.printUtf8(line + "\n"));
    }
    context.flush();
  }

  private static String line(ImportReport report) {
    return "%s: %d sessions, %d recent entries, %s, %d s"
        .formatted(
            report.connected() ? "connected" : "not connected",
            count(report, "http"),
            count(report, "recent"),
            report.complete() ? "up to date" : "receiving existing records",
            report.seconds());
  }

  private static long count(ImportReport report, String kind) {
    long count = 0;
    for (CountItem scope : report.scopes()) {
      count += scope.kind().equals(kind) ? scope.count() : 0;
    }
    return count;
  }

  /** Returns the import report as human-readable lines. */
  static List<String> report(ImportReport report) {
    List<String> lines = new ArrayList<>();
    lines.add(
        "legacy master %s: %s, %d s, %s"
            .formatted(
                Foreign.shown(report.master()),
                times(report.connections()),
                report.seconds(),
                report.complete() ? "all records received" : "transfer INCOMPLETE"));
    for (String kind : List.of("http", "recent")) {
      KindCounts counts = report.countsFor(kind);
      lines.add(
          "%s: %d messages: %d added, %d updated, %d unchanged, %d skipped refreshes, %d outdated, %d expired"
              .formatted(
                  kind,
                  counts.frames(),
                  counts.added(),
                  counts.updated(),
                  counts.unchanged(),
                  counts.thinned(),
                  counts.older(),
                  counts.expired()));
      lines.add(
          "  deletions: %d applied, %d pending, %d not applied"
              .formatted(counts.removed(), counts.held(), counts.kept()));
      for (Map.Entry<String, Long> reason : counts.refused().entrySet()) {
        lines.add("  refused, " + reason.getKey() + ": " + reason.getValue());
      }
    }
    lines.add("ignored requests to clear all records: " + report.clearsIgnored());
    for (CountItem scope : report.scopes()) {
      lines.add("%s %s: %d".formatted(scope.kind(), Foreign.shown(scope.scope()), scope.count()));
    }
    report.notes().forEach(note -> lines.add("note: " + Foreign.shown(note)));
    return lines;
  }

  private static String times(long connections) {
    return connections == 1 ? "connected once" : "connected " + connections + " times";
  }

  @Override
  public void close() {
    over.countDown();
    try {
      Runtime.getRuntime().removeShutdownHook(interrupted);
    } catch (IllegalStateException ending) {
      // The JVM is already shutting down. The shutdown hook prints the last report if no final
      // report was printed.
    }
  }
}
