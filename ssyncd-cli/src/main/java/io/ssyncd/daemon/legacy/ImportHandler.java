package io.ssyncd.daemon.legacy;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.ImportResponse;
import io.ssyncd.cli.response.ImportResponse.LegacyMessageCounts;
import io.ssyncd.cli.response.ImportResponse.MasterTime;
import io.ssyncd.cli.response.RecordResponses.RecordCountView;
import io.ssyncd.daemon.control.api.ClusterResponseWaiter;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.net.HostPort;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.internal.RecordImport;
import io.ssyncd.node.internal.UnknownFarmException;
import io.ssyncd.source.pair.DumpEnd;
import io.ssyncd.source.pair.ImportOptions;
import io.ssyncd.source.pair.ImportOverException;
import io.ssyncd.source.pair.ImportReport;
import io.ssyncd.source.pair.ImportRun;
import io.ssyncd.source.pair.ImportRun.End;
import io.ssyncd.source.pair.ImportRun.Until;
import io.ssyncd.source.pair.MasterAbsentException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles {@code import}, which copies records from a legacy master and reports progress every
 * second. Only one import runs at a time. The import stops when the client cancels or disconnects,
 * and the records imported so far are kept.
 */
public final class ImportHandler implements ControlHandler {
  /**
   * The lowest accepted kernel timer frequency (HZ) of the legacy master. The import uses that
   * frequency to convert xt_recent timestamps from jiffies.
   */
  private static final int MIN_HZ = 24;

  private static final int MAX_HZ = 10_000;
  private static final Duration MAX_DURATION = Duration.ofDays(30);

  /**
   * How long a new import waits for the previous import to stop. The previous import needs up to a
   * second to notice that its client has disconnected, and then the time for one more Raft commit.
   */
  private static final Duration PREVIOUS_IMPORT_TIMEOUT = Duration.ofSeconds(3);

  private static final Logger log = LoggerFactory.getLogger(ImportHandler.class);

  private final SyncNode node;
  private final Supplier<ImportOptions> options;
  private final Semaphore importPermit = new Semaphore(1);
  private volatile @Nullable ImportRun running;
  private volatile @Nullable ImportReport last;

  ImportHandler(SyncNode node, Supplier<ImportOptions> options) {
    this.node = node;
    this.options = options;
  }

  /** Returns the progress of the running import, or empty if no import is running. */
  Optional<ImportReport> runningImportReport() {
    return Optional.ofNullable(running).map(ImportRun::report);
  }

  /** Returns the progress of the running import, or else the final report of the last import. */
  Optional<ImportReport> latestReport() {
    return runningImportReport().or(() -> Optional.ofNullable(last));
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
      throws IOException,
          InterruptedException,
          UnknownFarmException,
          LogUnavailableException,
          NotPermittedException {
    reply.clientCredentials().requirePermissionToAddSessions(node);
    String text = request.path("master").asText();
    HostPort master =
        HostPort.parse(text, 1)
            .orElseThrow(
                () ->
                    new IllegalArgumentException(
                        "the legacy master's address " + HostPort.EXPECTED));
    Until until = parseImportStopCondition(request);
    ImportOptions importOptions = options.get();
    int hz = request.path("hz").asInt(importOptions.jiffiesPerSecond());
    if (hz < MIN_HZ || hz > MAX_HZ) {
      throw new IllegalArgumentException(
          "--hz must be between " + MIN_HZ + " and " + MAX_HZ + ", not " + hz);
    }
    try (RecordImport recordImport =
        ClusterResponseWaiter.awaitClusterResponse(node.beginImport("import " + text))) {
      ImportRun run =
          new ImportRun(
              InetSocketAddress.createUnresolved(master.host(), master.port()),
              text,
              recordImport,
              importOptions.withJiffiesPerSecond(hz),
              until);
      if (!importPermit.tryAcquire(PREVIOUS_IMPORT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
        reply.sendError(
            ExitCode.TRY_AGAIN,
            "an import is already running from "
                + latestReport().map(ImportReport::master).orElse("another legacy master"));
        return;
      }
      running = run;
      runImportAndReply(run, reply);
    }
  }

  private void runImportAndReply(ImportRun run, ControlResponse reply)
      throws IOException, InterruptedException {
    try {
      ImportReport report = runImportAndReleasePermit(run, reply);
      log.info("The import from the legacy master {} is complete.", report.master());
      boolean refused =
          report.tableFull() > 0
              || report.counts().values().stream().anyMatch(counts -> !counts.refused().isEmpty());
      reply.sendResult(refused ? ExitCode.REFUSED : ExitCode.OK, toResponse(report));
    } catch (ImportOverException | MasterAbsentException e) {
      reply.sendError(ExitCode.TRY_AGAIN, String.valueOf(e.getMessage()));
    } catch (IOException gone) {
      ImportReport report = run.report();
      log.info(
          "The import from the legacy master {} stopped, because ssyncdctl disconnected: {}",
          report.master(),
          report);
      throw gone;
    }
  }

  /**
   * Runs the import, then releases the permit that prevents concurrent imports. The permit is
   * released before the client gets its response, so that the client can start another import
   * immediately.
   */
  private ImportReport runImportAndReleasePermit(ImportRun run, ControlResponse reply)
      throws IOException, InterruptedException, ImportOverException, MasterAbsentException {
    try {
      return run.run(new ClientProgressReporter(reply));
    } finally {
      last = run.report();
      running = null;
      importPermit.release();
    }
  }

  /**
   * Sends import progress to the client, and checks whether the client has cancelled the import.
   */
  private record ClientProgressReporter(ControlResponse reply) implements ImportRun.Progress {
    @Override
    public void at(ImportReport report) throws IOException {
      reply.sendItem(toResponse(report));
      reply.flush();
    }

    @Override
    public boolean isEnough() throws IOException {
      return reply.hasClientAskedToStopStreaming();
    }
  }

  private static Until parseImportStopCondition(ObjectNode request) {
    if (request.path("follow").asBoolean()) {
      return new Until(End.NEVER, Duration.ZERO);
    }
    if (!request.hasNonNull("forMs")) {
      return new Until(End.DUMP, Duration.ZERO);
    }
    long millis = request.path("forMs").asLong();
    if (millis < 1 || millis > MAX_DURATION.toMillis()) {
      throw new IllegalArgumentException(
          "the duration of an import must be between 1 ms and " + MAX_DURATION.toDays() + " days");
    }
    return new Until(End.TIME, Duration.ofMillis(millis));
  }

  private static ImportResponse toResponse(ImportReport report) {
    List<RecordCountView> scopes = new ArrayList<>();
    report
        .scopes()
        .forEach(
            (scope, count) ->
                scopes.add(
                    new RecordCountView(
                        scope.kind().word(), scope.name(), count, Optional.empty())));
    Map<String, LegacyMessageCounts> counts = new LinkedHashMap<>();
    report.counts().forEach((kind, each) -> counts.put(kind.word(), toView(each)));
    return new ImportResponse(
        1,
        report.master(),
        report.connected(),
        report.connections(),
        Optional.of(report.lastError()).filter(error -> !error.isEmpty()),
        report.seconds(),
        report.dumpEnded() != DumpEnd.How.NOT_YET,
        report.dumpEnded().name().toLowerCase(Locale.ROOT).replace('_', '-'),
        counts,
        report.clears(),
        report.absent(),
        report.tableFull(),
        toView(report.time()),
        scopes,
        report.notes());
  }

  private static LegacyMessageCounts toView(ImportReport.Counts counts) {
    return new LegacyMessageCounts(
        counts.frames(),
        counts.added(),
        counts.updated(),
        counts.unchanged(),
        counts.thinned(),
        counts.older(),
        counts.expired(),
        counts.removed(),
        counts.held(),
        counts.kept(),
        counts.refused());
  }

  private static MasterTime toView(ImportReport.Time time) {
    return new MasterTime(
        time.jiffiesPerSecond(),
        time.measured().stream().boxed().findAny(),
        time.anchored(),
        time.sessionLagMs().stream().boxed().findAny());
  }
}
