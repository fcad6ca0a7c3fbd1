package io.ssyncd.source.pair;

import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.node.internal.RecordImport;
import io.ssyncd.source.pound.MalformedFrameException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import jdk.net.ExtendedSocketOptions;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Imports records from a legacy master (the C++ ssyncd) by acting as its backup. The import
 * requests a full dump and then replicates live changes. After a connection failure, it reconnects
 * with a backoff from 0.2 s to 5 s and requests a new dump. Only {@link #report} is thread-safe.
 */
public final class ImportRun {
  /** How long a one-time import waits for an unreachable legacy master. */
  static final Duration MASTER_OUTAGE_TIMEOUT = Duration.ofSeconds(30);

  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(5);
  private static final Duration FIRST_PAUSE = Duration.ofMillis(200);
  private static final Duration LONGEST_PAUSE = Duration.ofSeconds(5);
  private static final int TICK_MS = 100;
  private static final Duration FLUSH_INTERVAL = Duration.ofSeconds(5);
  private static final Duration PROGRESS_EVERY = Duration.ofSeconds(1);

  /** These TCP keepalive settings detect within 30 s that the master's host has lost power. */
  private static final int KEEPALIVE_IDLE_S = 10;

  private static final int KEEPALIVE_INTERVAL_S = 5;
  private static final int KEEPALIVE_PROBES = 3;
  private static final int CHUNK_BYTES = 64 * 1024;

  /** How long to wait for the last imported records to be committed. */
  private static final Duration COMMIT_TIMEOUT = Duration.ofSeconds(30);

  /** Only this many invalid frames are logged individually. */
  private static final int MAX_LOGGED_REFUSALS = 10;

  private static final Logger log = LoggerFactory.getLogger(ImportRun.class);

  private final InetSocketAddress master;
  private final String name;
  private final RecordImport into;
  private final Until until;
  private final LegacyFrameImporter importer;
  private final DumpEnd dump = new DumpEnd(DumpEnd.QUIET);
  private final long startNanos = System.nanoTime();
  private final byte[] chunk = new byte[CHUNK_BYTES];
  private int refusals;
  private boolean stopRequested;
  private String lastError = "";
  private long lastFlushNanos = startNanos;
  private long lastProgressNanos = startNanos - PROGRESS_EVERY.toNanos();
  private final LegacyMasterOutageTimer outageTimer =
      new LegacyMasterOutageTimer(LONGEST_PAUSE, startNanos);
  private volatile ImportReport report;

  /** The condition that ends an import. {@link Progress} can also end the import earlier. */
  public enum End {
    /** Ends when the legacy master's initial dump is complete. */
    DUMP,
    /** Ends after a fixed duration. */
    TIME,
    /** Continues until the import is stopped. */
    NEVER
  }

  /**
   * Specifies when an import ends.
   *
   * @param end the end condition
   * @param time how long the import runs if {@code end} is {@link End#TIME}; ignored otherwise
   */
  public record Until(End end, Duration time) {}

  /** Receives a progress report every second, on the import's thread. */
  public interface Progress {
    /**
     * Receives the import's current progress report.
     *
     * @throws IOException to end the import, for example because the client has disconnected
     */
    void at(ImportReport report) throws IOException;

    /** Returns whether the import should end normally now. Polled about every 100 ms. */
    default boolean isEnough() throws IOException {
      return false;
    }
  }

  /**
   * Creates an import that has not started yet.
   *
   * @param name the master's {@code host:port}, for messages
   * @param into receives the records; the caller must close it
   */
  public ImportRun(
      InetSocketAddress master,
      String name,
      RecordImport into,
      ImportOptions options,
      Until until) {
    this.master = master;
    this.name = name;
    this.into = into;
    this.until = until;
    this.importer = new LegacyFrameImporter(into, into::isOver, options, HostClock.system());
    this.report = buildReport();
  }

  /** Returns the most recent progress report. May be called from any thread. */
  public ImportReport report() {
    return report;
  }

  /**
   * Runs the import until it ends.
   *
   * @return the final report; all imported records have then been committed or rejected
   * @throws ImportOverException if this member is no longer the leader
   * @throws MasterAbsentException if a one-time import could not reach the master for {@link
   *     #MASTER_OUTAGE_TIMEOUT}
   * @throws IOException if {@code progress} throws it
   */
  public ImportReport run(Progress progress)
      throws IOException, ImportOverException, InterruptedException {
    try {
      importWithReconnects(progress);
    } catch (IOException progressFailure) {
      submitRemainingEntriesAndAwaitCommit();
      throw progressFailure;
    }
    submitRemainingEntriesAndAwaitCommit();
    return report;
  }

  private void importWithReconnects(Progress progress)
      throws IOException, ImportOverException, InterruptedException {
    Backoff backoff = new Backoff(FIRST_PAUSE, LONGEST_PAUSE);
    while (shouldContinueImporting()) {
      try (Socket socket = connect()) {
        readFrames(socket, progress);
      } catch (MasterLostException e) {
        outageTimer.onDisconnected(System.nanoTime());
        lastError = String.valueOf(e.getMessage());
        importer.onDisconnected();
        if (until.end() == End.DUMP
            && outageTimer.isOutageLongerThan(MASTER_OUTAGE_TIMEOUT, System.nanoTime())) {
          throw new MasterAbsentException(
              "the legacy master "
                  + name
                  + " was unreachable for "
                  + MASTER_OUTAGE_TIMEOUT.toSeconds()
                  + " s: "
                  + lastError,
              e);
        }
        // Reset the backoff only after a stable connection, so that a master that sends invalid
        // data is not retried in a tight loop.
        if (outageTimer.wasLastConnectionStable()) {
          backoff.reset();
        }
        sleepBeforeReconnect(backoff.nextDelay(), progress);
      }
    }
  }

  /**
   * Submits the xt_recent entries that were awaiting timestamp conversion, and discards the pending
   * deletions. Then waits until all imported records are committed.
   */
  private void submitRemainingEntriesAndAwaitCommit()
      throws ImportOverException, InterruptedException {
    importer.replicatePendingXtRecentEntries();
    importer.discardPendingDeletions();
    try {
      into.committed().get(COMMIT_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    } catch (TimeoutException | ExecutionException e) {
      throw new ImportOverException();
    }
    report = buildReport();
    if (into.isOver()) {
      throw new ImportOverException();
    }
  }

  /** Thrown if the legacy master is unreachable or sends invalid data. */
  private static final class MasterLostException extends Exception {
    private static final long serialVersionUID = 1L;

    MasterLostException(String message, @Nullable Throwable cause) {
      super(message, cause);
    }
  }

  private boolean shouldContinueImporting() {
    return !stopRequested
        && switch (until.end()) {
          case DUMP -> dump.endReason() == DumpEnd.How.NOT_YET;
          case TIME -> System.nanoTime() - startNanos < until.time().toNanos();
          case NEVER -> true;
        };
  }

  private Socket connect() throws MasterLostException, IOException {
    Socket socket = new Socket();
    try {
      socket.setOption(StandardSocketOptions.SO_KEEPALIVE, true);
      socket.setOption(ExtendedSocketOptions.TCP_KEEPIDLE, KEEPALIVE_IDLE_S);
      socket.setOption(ExtendedSocketOptions.TCP_KEEPINTERVAL, KEEPALIVE_INTERVAL_S);
      socket.setOption(ExtendedSocketOptions.TCP_KEEPCOUNT, KEEPALIVE_PROBES);
      InetSocketAddress now =
          master.isUnresolved()
              ? new InetSocketAddress(master.getHostString(), master.getPort())
              : master;
      if (now.isUnresolved()) {
        throw new SocketException("cannot resolve the host name " + master.getHostString());
      }
      socket.connect(now, (int) CONNECT_TIMEOUT.toMillis());
      socket.setSoTimeout(TICK_MS);
      ByteBuffer hello = ByteBuffer.allocate(PairEncoder.MAX_FRAME);
      PairEncoder.syncRequest(hello);
      socket.getOutputStream().write(hello.array(), 0, hello.position());
    } catch (IOException e) {
      socket.close();
      throw new MasterLostException(String.valueOf(e.getMessage()), e);
    }
    outageTimer.onConnected(System.nanoTime());
    importer.onConnected();
    dump.onDumpRequested(System.nanoTime());
    log.info("Import: connected to the legacy master {}.", name);
    return socket;
  }

  private void readFrames(Socket socket, Progress progress)
      throws MasterLostException, IOException, ImportOverException {
    PairDecoder decoder = new PairDecoder();
    while (shouldContinueImporting()) {
      ByteBuffer read = readBytesFromLegacyMaster(socket);
      try {
        PairFrame frame;
        while ((frame = decoder.next(read)) != null) {
          onFrame(frame);
        }
      } catch (MalformedFrameException e) {
        log.warn(
            "Import: {} sent data that violates the legacy protocol, so the connection is closed:"
                + " {}",
            name,
            e.getMessage());
        throw new MasterLostException(String.valueOf(e.getMessage()), e);
      }
      runPeriodicTasks(progress);
    }
  }

  /** Returns the bytes received from the master, or an empty buffer if the read timed out. */
  private ByteBuffer readBytesFromLegacyMaster(Socket socket) throws MasterLostException {
    try {
      InputStream in = socket.getInputStream();
      int count = in.read(chunk);
      if (count < 0) {
        throw new MasterLostException("the legacy master closed the connection", null);
      }
      return ByteBuffer.wrap(chunk, 0, count);
    } catch (SocketTimeoutException nothing) {
      return ByteBuffer.allocate(0);
    } catch (IOException e) {
      throw new MasterLostException(String.valueOf(e.getMessage()), e);
    }
  }

  private void onFrame(PairFrame frame) throws ImportOverException {
    long now = System.nanoTime();
    boolean live = dump.endReason() != DumpEnd.How.NOT_YET;
    dump.onFrame(frame, now);
    if (frame instanceof PairFrame.Refused refused && refusals++ < MAX_LOGGED_REFUSALS) {
      log.warn(
          "Import: skipped an invalid frame at byte {} of the legacy master's stream ({}).",
          refused.offset(),
          refused.reason());
    }
    importer.onFrame(frame, live);
  }

  private void runPeriodicTasks(Progress progress) throws IOException, ImportOverException {
    long now = System.nanoTime();
    boolean before = dump.endReason() != DumpEnd.How.NOT_YET;
    boolean ended = dump.endDumpIfQuietPeriodElapsed(now) != DumpEnd.How.NOT_YET;
    if (into.isOver()) {
      throw new ImportOverException();
    }
    importer.applyDueDeletions();
    if (ended && (!before || now - lastFlushNanos > FLUSH_INTERVAL.toNanos())) {
      lastFlushNanos = now;
      importer.onDumpComplete();
    }
    reportProgress(progress);
  }

  private void reportProgress(Progress progress) throws IOException {
    stopRequested = stopRequested || progress.isEnough();
    long now = System.nanoTime();
    if (now - lastProgressNanos >= PROGRESS_EVERY.toNanos()) {
      lastProgressNanos = now;
      report = buildReport();
      progress.at(report);
    }
  }

  private void sleepBeforeReconnect(Duration pause, Progress progress)
      throws IOException, ImportOverException, InterruptedException {
    // Add jitter, so that several clients do not reconnect to a restarted master at the same time.
    long millis = pause.toMillis() + ThreadLocalRandom.current().nextLong(1 + pause.toMillis() / 4);
    long end = System.nanoTime() + Duration.ofMillis(millis).toNanos();
    while (System.nanoTime() < end && shouldContinueImporting()) {
      if (into.isOver()) {
        throw new ImportOverException();
      }
      Thread.sleep(Math.min(TICK_MS, millis));
      reportProgress(progress);
    }
  }

  private ImportReport buildReport() {
    return new ImportReport(
        name,
        outageTimer.isConnected(),
        importer.connectionCount(),
        lastError,
        Duration.ofNanos(System.nanoTime() - startNanos).toSeconds(),
        dump.endReason(),
        importer.counts(),
        importer.importedKeys().keyCountsPerFarmOrTable(),
        dump.endReason() == DumpEnd.How.NOT_YET
            ? 0
            : importer.importedKeys().countKeysLastSeenBeforeConnection(importer.connectionCount()),
        importer.receivedClearFrameCount(),
        importer.timestampConversionReport(),
        into.refused());
  }
}
