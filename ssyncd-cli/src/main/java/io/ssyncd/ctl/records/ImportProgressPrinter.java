package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.ImportResponse;
import io.ssyncd.cli.response.ImportResponse.LegacyMessageCounts;
import io.ssyncd.cli.response.RecordResponses.RecordCountView;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.ControlClient;
import io.ssyncd.ctl.terminal.Terminal;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.io.ErrorText;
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
public final class ImportProgressPrinter implements ControlClient.ItemListener, AutoCloseable {
  /**
   * How long the shutdown hook waits for the daemon's final import report before it prints the last
   * progress report instead.
   */
  private static final Duration FINAL_REPORT_TIMEOUT = Duration.ofSeconds(10);

  private static final String ERASE_LINE = "\r\u001b[K";

  private final CliContext context;
  private final boolean terminal =
      Terminal.current().stderrIsTerminal() && Terminal.current().supportsCursorMovement();
  private final Thread shutdownHook =
      Threads.newThread("import-stopped", this::stopImportOnShutdown);
  private final CountDownLatch closedLatch = new CountDownLatch(1);

  /** Asks the daemon to stop the import. Null until the import request has been sent. */
  private volatile ControlClient.@Nullable StreamStopper stopSignal;

  private volatile @Nullable ObjectNode lastReport;
  private volatile boolean done;

  ImportProgressPrinter(CliContext context) {
    this.context = context;
    Runtime.getRuntime().addShutdownHook(shutdownHook);
  }

  @Override
  public void onRequestSent(ControlClient.StreamStopper streamStopper) {
    stopSignal = streamStopper;
  }

  @Override
  public void onItem(ObjectNode report) {
    lastReport = report;
    if (terminal) {
      context
          .err()
          .print(ERASE_LINE + formatProgressLine(ResponseJson.read(report, ImportResponse.class)));
      context.err().flush();
    }
  }

  void printFinalReport(ObjectNode report) {
    done = true;
    printImportReport(report);
  }

  /**
   * Called by the shutdown hook to stop the import and wait for its report. Returns at once if the
   * import request was never sent.
   */
  void stopImportOnShutdown() {
    ControlClient.StreamStopper stopper = stopSignal;
    if (stopper == null) {
      return;
    }
    try {
      stopper.stop();
      boolean unused = closedLatch.await(FINAL_REPORT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (IOException gone) {
      context.printNotice(
          "ssyncdctl: Lost the connection to the daemon ("
              + ErrorText.reason(gone)
              + "). Showing its last progress report.");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    ObjectNode report = lastReport;
    if (!done && report != null) {
      printImportReport(report);
    }
  }

  private void printImportReport(ObjectNode report) {
    if (terminal) {
      context.err().print(ERASE_LINE);
      context.err().flush();
    }
    if (context.isJsonOutput()) {
      context.printJson(report);
    } else {
      formatReport(ResponseJson.read(report, ImportResponse.class))
          .forEach(line -> context.printUtf8(line + "\n"));
    }
    context.flush();
  }

  private static String formatProgressLine(ImportResponse report) {
    return "%s: %d sessions, %d recent entries, %s, %d s"
        .formatted(
            report.connected() ? "connected" : "not connected",
            sumRecordCountsOfKind(report, "http"),
            sumRecordCountsOfKind(report, "recent"),
            report.complete() ? "up to date" : "receiving existing records",
            report.seconds());
  }

  private static long sumRecordCountsOfKind(ImportResponse report, String kind) {
    return Lists.sum(report.scopes(), scope -> scope.kind().equals(kind) ? scope.count() : 0);
  }

  static List<String> formatReport(ImportResponse report) {
    List<String> lines = new ArrayList<>();
    lines.add(
        "legacy master %s: %s, %d s, %s"
            .formatted(
                TerminalEscaper.escape(report.master()),
                formatConnectionCount(report.connections()),
                report.seconds(),
                report.complete() ? "all records received" : "transfer INCOMPLETE"));
    for (String kind : List.of("http", "recent")) {
      LegacyMessageCounts counts =
          report.countsByKind().getOrDefault(kind, ResponseJson.empty(LegacyMessageCounts.class));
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
    for (RecordCountView scope : report.scopes()) {
      lines.add(
          "%s %s: %d"
              .formatted(scope.kind(), TerminalEscaper.escape(scope.scope()), scope.count()));
    }
    report.notes().forEach(note -> lines.add("note: " + TerminalEscaper.escape(note)));
    return lines;
  }

  private static String formatConnectionCount(long connections) {
    return connections == 1 ? "connected once" : "connected " + connections + " times";
  }

  @Override
  public void close() {
    closedLatch.countDown();
    try {
      Runtime.getRuntime().removeShutdownHook(shutdownHook);
    } catch (IllegalStateException ending) {
      // The shutdown hook cannot be removed, because the JVM is already shutting down. This is
      // harmless, because the hook prints nothing once the final report has been printed.
    }
  }
}
