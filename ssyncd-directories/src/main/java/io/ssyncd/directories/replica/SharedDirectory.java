package io.ssyncd.directories.replica;

import io.ssyncd.directories.Directories.Comparison;
import io.ssyncd.directories.Directories.Listing;
import io.ssyncd.directories.Directories.RefusedException;
import io.ssyncd.directories.Directories.Result;
import io.ssyncd.directories.DirectoryConfig;
import io.ssyncd.directories.DirectoryNetwork;
import io.ssyncd.directories.DirectoryStatus;
import io.ssyncd.directories.DirectoryStatus.State;
import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.disk.ContentReader;
import io.ssyncd.directories.disk.LogReserveKeeper;
import io.ssyncd.directories.index.DirectoryIndex;
import io.ssyncd.directories.index.DirectoryIndex.Variable;
import io.ssyncd.directories.index.IndexException;
import io.ssyncd.directories.replica.StopException.Cause;
import io.ssyncd.files.tree.FileProcessingThrottle;
import io.ssyncd.log.concurrent.Threads;
import java.io.BufferedOutputStream;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replicates one shared directory on this member. It opens the directory, and opens it again after
 * any failure, with a new index if the old one no longer describes the tree. The commands are those
 * of {@link Directories}. Thread-safe.
 */
public final class SharedDirectory implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(SharedDirectory.class);

  private static final long TICK_MS = 1_000;
  private static final long ERROR_RETRY_MS = 5_000;
  private static final long REOPEN_PAUSE_MS = 100;

  /** More rejoins than this within {@link #REJOIN_WINDOW_MS} suggest two daemons on one tree. */
  private static final int MAX_REJOINS = 3;

  private static final long REJOIN_WINDOW_MS = 60_000;

  private final DirectoryConfig config;
  private final String self;
  private final Path indexFile;
  private final long indexMinFreeBytes;
  private final Supplier<DirectoryNetwork> networks;
  private final FileProcessingThrottle throttle;
  private final LongAdder fetchedBytes = new LongAdder();
  private final Signal wakeUp = new Signal();
  private final Deque<Long> rejoins = new ArrayDeque<>();
  private final Thread supervisor;
  private volatile @Nullable Replica replica;
  private volatile Stopped stopped = new Stopped(State.STARTING, "");
  private volatile boolean refillRequested;
  private volatile boolean closed;

  // Only the supervisor's thread uses these fields.
  private boolean restoredWhileRunning;
  private boolean refilling;
  private long nextJoinId;

  private record Stopped(State state, String reason) {}

  private interface Command<T> {
    T run(Replica replica) throws IOException;
  }

  /**
   * @param indexDirectory holds the indexes of all directories
   * @param indexMinFreeBytes the free space that the index must leave to the Raft log
   * @param networks supplies a network for each opening of the directory, which closes it
   */
  public SharedDirectory(
      DirectoryConfig config,
      String self,
      Path indexDirectory,
      long indexMinFreeBytes,
      Supplier<DirectoryNetwork> networks,
      FileProcessingThrottle throttle) {
    this.config = config;
    this.self = self;
    this.indexFile = indexDirectory.resolve(config.name() + ".db");
    this.indexMinFreeBytes = indexMinFreeBytes;
    this.networks = networks;
    this.throttle = throttle;
    this.supervisor = Threads.newDaemon("directory-" + config.name(), this::supervise);
  }

  public void start() {
    supervisor.start();
  }

  private void supervise() {
    while (!closed) {
      long pauseMs;
      try {
        replicate();
        pauseMs = 0;
      } catch (IOException | RuntimeException | LinkageError e) {
        pauseMs = handleFailure(e);
      }
      replica = null;
      long end = Store.now() + pauseMs;
      while (!closed && !refillRequested && Store.now() < end) {
        wakeUp.await(end - Store.now());
      }
    }
  }

  /** Returns when the directory is closed, and throws when it has stopped. */
  private void replicate() throws IOException {
    Path indexDirectory = Objects.requireNonNull(indexFile.getParent());
    Files.createDirectories(indexDirectory);
    if (refillRequested) {
      refillRequested = false;
      refilling = true;
      DirectoryIndex.delete(indexFile);
    }
    requireIndexSpace(indexDirectory);
    try (Replica running = open()) {
      try {
        restoredWhileRunning = false;
        refilling = false;
        running.start();
        while (!closed) {
          requireIndexSpace(indexDirectory);
          running.supervise();
          requireWritable();
          if (replica == null) {
            log.info("Directory {}: replicating {}.", config.name(), config.path());
            stopped = new Stopped(State.STARTING, "");
            replica = running;
          }
          wakeUp.await(TICK_MS);
        }
      } catch (StopException e) {
        nextJoinId = running.store.correctedJoinId;
        Exception cause = Objects.requireNonNullElse(running.store.failure(), e);
        if (cause instanceof IOException checked) {
          throw checked;
        }
        throw (RuntimeException) cause;
      }
    }
  }

  private Replica open() throws IOException {
    DirectoryIndex index = new DirectoryIndex(indexFile);
    try {
      if (!Files.isDirectory(config.path())) {
        String reason = config.path() + " does not exist or is not a directory";
        throw index.get(Variable.WRITER) == 0
            ? new UncheckedIOException(reason, new IOException(reason))
            : new StopException(Cause.MARKER_MISSING, reason);
      }
      if (restoredWhileRunning && index.get(Variable.WRITER) == 0) {
        index.set(Variable.RESTORED, System.currentTimeMillis());
      }
      if (index.get(Variable.WRITER) == 0) {
        index.set(Variable.JOIN_ID, nextJoinId);
        index.set(Variable.CHOSEN, refilling ? CopyChoice.ANY_PEER : 0);
      }
      requireWritable();
      // Fetching stops before the log would warn of low space.
      long minFreeBytes =
          LogReserveKeeper.shareSpace(config.path(), indexFile) ? 2 * indexMinFreeBytes : 0;
      return new Replica(
          new Store(config, self, index, minFreeBytes, throttle, wakeUp),
          networks.get(),
          fetchedBytes,
          indexFile.resolveSibling(config.name() + ".aside"),
          indexMinFreeBytes);
    } catch (IOException | RuntimeException | LinkageError e) {
      index.close();
      throw e;
    }
  }

  private void requireWritable() throws IOException {
    if (Files.isDirectory(config.path()) && !Files.isWritable(config.path())) {
      throw new IOException(
          config.path()
              + " is read-only. Check its mount, and ReadWritePaths in the systemd drop-in. If the"
              + " directory was replaced, restart the daemon");
    }
  }

  private void requireIndexSpace(Path indexDirectory) {
    if (indexDirectory.toFile().getUsableSpace() < indexMinFreeBytes) {
      throw new StopException(
          Cause.INDEX_DISK_FULL,
          "data-dir, which holds the index, has less free space than cluster.min-free");
    }
  }

  /**
   * Records why the directory has stopped, and returns how long to wait before opening it again.
   */
  private long handleFailure(Throwable failure) {
    String reason = Objects.requireNonNullElse(failure.getMessage(), failure.toString());
    Cause kind = failure instanceof StopException stop ? stop.kind : null;
    if (kind == Cause.REJOIN
        || kind == Cause.MARKER_DIFFERS
        || (failure instanceof IndexException index && index.isCorruption())) {
      restoredWhileRunning =
          kind == Cause.MARKER_DIFFERS
              && (replica != null || stopped.state == State.MARKER_MISSING);
      return rejoin(reason);
    }
    if (kind == Cause.CLOSED) {
      log.info("Directory {} is opened again, because {}.", config.name(), reason);
      return REOPEN_PAUSE_MS;
    }
    State state =
        kind == Cause.MARKER_MISSING
            ? State.MARKER_MISSING
            : kind == Cause.INDEX_DISK_FULL ? State.FULL : State.STOPPED;
    boolean expected =
        kind != null
            || failure instanceof IOException
            || failure instanceof UncheckedIOException
            || failure instanceof IndexException;
    if (!stopped.equals(new Stopped(state, reason))) {
      log.warn(
          "Directory {} is not replicated until this fault ends: {}.",
          config.name(),
          reason,
          expected ? null : failure);
    }
    stopped = new Stopped(state, reason);
    return state == State.STOPPED ? ERROR_RETRY_MS : TICK_MS;
  }

  private long rejoin(String reason) {
    rejoins.removeIf(time -> time < Store.now() - REJOIN_WINDOW_MS);
    if (rejoins.size() >= MAX_REJOINS) {
      handleFailure(
          new IOException(
              "its marker or index keeps changing. Check that no other daemon uses "
                  + config.path()));
      return REJOIN_WINDOW_MS;
    }
    rejoins.add(Store.now());
    log.warn(
        "Directory {} rejoins with a new index, because {}. It changes nothing on other members."
            + " If its files differ, run ssyncdctl directories choose.",
        config.name(),
        reason);
    try {
      DirectoryIndex.delete(indexFile);
      return 0;
    } catch (IOException e) {
      return handleFailure(e);
    }
  }

  public DirectoryStatus status() {
    Replica running = replica;
    DirectoryStatus status = running == null ? null : running.reporter.status();
    Stopped why = stopped;
    return status != null
        ? status
        : new DirectoryStatus(
            config.name(),
            config.path(),
            why.state,
            why.reason,
            config.receiveOnly().contains(self),
            0,
            0,
            0,
            false,
            0,
            0,
            Duration.ZERO,
            0,
            0,
            0,
            0,
            0,
            false,
            0,
            0,
            0,
            List.of(),
            0,
            List.of(),
            fetchedBytes.sum(),
            List.of());
  }

  /**
   * Serves a peer's request.
   *
   * @param to the response, whose {@code flush} sends a keep-alive
   */
  public void handle(String peer, byte[] request, OutputStream to) throws IOException {
    // The last flush only empties the buffer, because a keep-alive would cost another packet.
    class Response extends BufferedOutputStream {
      Response() {
        super(to, ContentReader.CHUNK_BYTES);
      }

      void finish() throws IOException {
        to.write(buf, 0, count);
      }
    }
    execute(
        running -> {
          Response response = new Response();
          running.handle(
              peer,
              new DataInputStream(new ByteArrayInputStream(request)),
              new DataOutputStream(response));
          response.finish();
          return true;
        });
  }

  public Listing listKept(String path, boolean conflicts) throws IOException {
    String raw = relativePath(path);
    return execute(running -> running.restorer.list(raw, conflicts));
  }

  public Result dismissConflicts(String path) throws IOException {
    String raw = relativePath(path);
    return change(running -> running.restorer.dismiss(raw));
  }

  public Result emptyTrash(String path) throws IOException {
    String raw = relativePath(path);
    return change(running -> running.restorer.emptyTrash(raw));
  }

  public Result restore(String path, String id, Instant since) throws IOException {
    String raw = relativePath(path);
    return change(running -> running.restorer.restore(raw, id, since));
  }

  public Result refill() throws IOException {
    if (replica != null || stopped.state != State.MARKER_MISSING) {
      return change(running -> running.heldChanges.revert());
    }
    if (!Files.isDirectory(config.path())) {
      throw new RefusedException(config.path() + " does not exist. Mount or create it first");
    }
    log.warn(
        "Directory {} is refilled from the other members, as an operator requested.",
        config.name());
    stopped = new Stopped(State.STARTING, "");
    refillRequested = true;
    wakeUp.raise();
    return new Result(0, List.of());
  }

  public Result confirm() throws IOException {
    return change(running -> running.heldChanges.confirm());
  }

  public Result choose(String member) throws IOException {
    return change(running -> running.choice.choose(member));
  }

  public Comparison verify(boolean readContents) throws IOException {
    return execute(running -> running.verifier.verify(readContents));
  }

  private String relativePath(String text) throws RefusedException {
    String root = RawPaths.fromText(config.path().toString());
    String raw = RawPaths.parse(text);
    String inside =
        (raw + "/").startsWith(root + "/")
            ? raw.substring(root.length())
            : raw.startsWith("/") ? ".." : raw;
    String path =
        Arrays.stream(inside.split("/", -1))
            .filter(name -> !name.isEmpty() && !name.equals("."))
            .collect(Collectors.joining("/"));
    if (!path.isEmpty() && !RawPaths.isValid(path)) {
      throw new RefusedException(
          RawPaths.display(raw) + " is not a replicated path inside " + config.path());
    }
    return path;
  }

  /** Runs a command, and makes the status show its effect. */
  private Result change(Command<Result> command) throws IOException {
    return execute(
        running -> {
          Result result = command.run(running);
          running.reporter.refresh();
          return result;
        });
  }

  private <T> T execute(Command<T> command) throws IOException {
    Replica running = replica;
    if (running == null) {
      String reason = stopped.reason;
      throw new IOException(
          "directory "
              + config.name()
              + (reason.isEmpty() ? " is starting" : " has stopped: " + reason));
    }
    try {
      return command.run(running);
    } catch (StopException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  /** Waits briefly for the change in progress. Recovery completes one that takes longer. */
  @Override
  public void close() {
    closed = true;
    wakeUp.raise();
    try {
      supervisor.join(ERROR_RETRY_MS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
