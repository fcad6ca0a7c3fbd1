package io.ssyncd.daemon.legacy;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.Exit;
import io.ssyncd.daemon.control.NotPermittedException;
import io.ssyncd.daemon.control.Reply;
import io.ssyncd.daemon.control.Verb;
import io.ssyncd.daemon.control.Wish;
import io.ssyncd.daemon.settings.HostPort;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.RecordImport;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.UnknownFarmException;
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
final class ImportVerb implements Verb {
  /**
   * The accepted range of the Linux timer frequency (HZ), which converts xt_recent timestamps from
   * jiffies.
   */
  private static final int LEAST_HZ = 24;

  private static final int MOST_HZ = 10_000;
  private static final Duration LONGEST = Duration.ofDays(30);

  /**
   * How long a new import waits for the previous import to stop. An import detects a disconnected
   * client within a second, and then needs one more commit.
   */
  private static final Duration LEAVING = Duration.ofSeconds(3);

  private static final Logger log = LoggerFactory.getLogger(ImportVerb.class);

  private final SyncNode node;
  private final Supplier<ImportOptions> options;
  private final Semaphore one = new Semaphore(1);
  private volatile @Nullable ImportRun running;
  private volatile @Nullable ImportReport last;

  ImportVerb(SyncNode node, Supplier<ImportOptions> options) {
    this.node = node;
    this.options = options;
  }

  /** Returns the progress of the running import, or empty if no import is running. */
  Optional<ImportReport> now() {
    return Optional.ofNullable(running).map(ImportRun::report);
  }

  /** Returns the progress of the running import, or else the final report of the last import. */
  Optional<ImportReport> latest() {
    return now().or(() -> Optional.ofNullable(last));
  }

  @Override
  public void answer(ObjectNode request, Reply reply)
      throws IOException,
          InterruptedException,
          UnknownFarmException,
          LogUnavailableException,
          NotPermittedException {
    reply.access().requireMayAdd(node);
    String text = request.path("master").asText();
    HostPort master =
        HostPort.parse(text, 1)
            .orElseThrow(
                () ->
                    new IllegalArgumentException(
                        "the legacy master's address " + HostPort.EXPECTED));
    Until until = until(request);
    ImportOptions how = options.get();
    int hz = request.path("hz").asInt(how.jiffiesPerSecond());
    if (hz < LEAST_HZ || hz > MOST_HZ) {
      throw new IllegalArgumentException(
          "--hz must be between " + LEAST_HZ + " and " + MOST_HZ + ", not " + hz);
    }
    try (RecordImport into = Wish.granted(node.beginImport("import " + text))) {
      ImportRun run =
          new ImportRun(
              InetSocketAddress.createUnresolved(master.host(), master.port()),
              text,
              into,
              how.withJiffiesPerSecond(hz),
              until);
      if (!one.tryAcquire(LEAVING.toMillis(), TimeUnit.MILLISECONDS)) {
        reply.error(
            Exit.TRY_AGAIN,
            "an import is already running from "
                + latest().map(ImportReport::master).orElse("another legacy master"));
        return;
      }
      running = run;
      run(run, reply);
    }
  }

  private void run(ImportRun run, Reply reply) throws IOException, InterruptedException {
    try {
      ImportReport report = runToItsEnd(run, reply);
      log.info("The import from the legacy master {} is complete.", report.master());
      reply.result(ImportJson.exit(report), ImportJson.of(report));
    } catch (ImportOverException | MasterAbsentException e) {
      reply.error(Exit.TRY_AGAIN, String.valueOf(e.getMessage()));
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
   * Runs the import and releases the permit before the result is sent, so that the client can start
   * another import immediately.
   */
  private ImportReport runToItsEnd(ImportRun run, Reply reply)
      throws IOException, InterruptedException, ImportOverException, MasterAbsentException {
    try {
      return run.run(new Listening(reply));
    } finally {
      last = run.report();
      running = null;
      one.release();
    }
  }

  /**
   * Sends import progress to the client, and checks whether the client has cancelled the import.
   */
  private record Listening(Reply reply) implements ImportRun.Progress {
    @Override
    public void at(ImportReport so) throws IOException {
      reply.item(ImportJson.of(so));
      reply.flush();
    }

    @Override
    public boolean isEnough() throws IOException {
      return reply.isEnough();
    }
  }

  private static Until until(ObjectNode request) {
    if (request.path("follow").asBoolean()) {
      return new Until(End.NEVER, Duration.ZERO);
    }
    if (!request.hasNonNull("forMs")) {
      return new Until(End.DUMP, Duration.ZERO);
    }
    long millis = request.path("forMs").asLong();
    if (millis < 1 || millis > LONGEST.toMillis()) {
      throw new IllegalArgumentException(
          "the duration of an import must be between 1 ms and " + LONGEST.toDays() + " days");
    }
    return new Until(End.TIME, Duration.ofMillis(millis));
  }
}
