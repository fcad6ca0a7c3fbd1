package io.ssyncd.node.base;

import io.ssyncd.log.internal.SnapshotGate;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.table.TableView;
import io.ssyncd.table.state.SessionTable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells a restarted daemon which records its proxy had. Thread-safe.
 *
 * <p><b>The records of the saved mark can be rebuilt from the disk until a newer mark replaces it,
 * or a purge erases them.</b> A mark is only a log index. It never exceeds the applied index, and a
 * starting log applies its stored entries up to there without a quorum; see {@link MarkFinder}.
 * Before a snapshot overtakes the mark, its records go to {@link MarkCopies}. This member's own
 * snapshot first waits for a newer mark, which normally makes that copy unnecessary.
 */
public final class SyncedReplicas implements SnapshotGate {
  private static final Logger log = LoggerFactory.getLogger(SyncedReplicas.class);

  /** The records at the previous daemon's mark, with their stored times. */
  public record Recovered(TableView records, Bytes note) {}

  /** See {@link LocalReplica#replayStoredLog}. */
  @FunctionalInterface
  public interface StoredLog {
    SessionTable replay(Consumer<SessionTable> prepare) throws IOException, InterruptedException;
  }

  /** A snapshot that waits for a mark. */
  private record Hold(long index, CompletableFuture<Void> released) {}

  /** A replay must leave room for the daemon's other work, because a full heap ends the daemon. */
  private static final long SPARE_HEAP_BYTES = 64L << 20;

  private static final int HEAP_PER_RECORD_BYTE = 3;

  private final Path directory;
  private final SessionTable table;
  private final Supplier<Optional<String>> identity;
  private final StoredLog storedLog;
  private final Executor writer;
  private final LongSupplier freeHeapBytes;
  private final MarkFinder finder;
  private final MarkCopies copies;

  /** Serialises {@link #beforeAdopting}, which must not hold this object's lock during I/O. */
  private final Object adoptionLock = new Object();

  /** The saved marks that no snapshot has overtaken. */
  private final Map<Kind, SyncedMark> replayable = new ConcurrentHashMap<>();

  /** No stored snapshot is newer than this index, so a mark that reaches it needs no copy. */
  private final AtomicLong snapshotBound = new AtomicLong();

  private final Map<Kind, SyncedMark> previous = new ConcurrentHashMap<>();
  private final Map<Kind, Recovered> views = new ConcurrentHashMap<>();

  /** The newest mark of each kind that waits for the writer. */
  private final Map<Kind, SyncedMark> unwritten = new ConcurrentHashMap<>();

  /** The index of each saved mark that a restart could use. Guarded by this object. */
  private final Map<Kind, Long> savedIndexes = new EnumMap<>(Kind.class);

  /** Guarded by this object. */
  private final Map<Kind, Hold> holds = new EnumMap<>(Kind.class);

  private final AtomicBoolean writeFailed = new AtomicBoolean();
  private final CompletableFuture<Void> replayed = new CompletableFuture<>();

  /**
   * @param identity supplies the cluster's identity once the log has started
   * @param writer runs one task at a time, which may block on the disk
   */
  public SyncedReplicas(
      Path directory,
      SessionTable table,
      Supplier<Optional<String>> identity,
      StoredLog storedLog,
      Executor writer) {
    this(directory, table, identity, storedLog, writer, SyncedReplicas::freeHeapBytes);
  }

  SyncedReplicas(
      Path directory,
      SessionTable table,
      Supplier<Optional<String>> identity,
      StoredLog storedLog,
      Executor writer,
      LongSupplier freeHeapBytes) {
    this.freeHeapBytes = freeHeapBytes;
    this.directory = directory;
    this.table = table;
    this.identity = identity;
    this.storedLog = storedLog;
    this.writer = writer;
    this.finder = new MarkFinder(table, this::onFound);
    this.copies = new MarkCopies(directory, table);
  }

  private static long freeHeapBytes() {
    Runtime jvm = Runtime.getRuntime();
    return jvm.maxMemory() - jvm.totalMemory() + jvm.freeMemory();
  }

  private Path fileOf(Kind kind) {
    return directory.resolve("synced-" + kind.word());
  }

  /** Reads the previous daemon's marks. Call before the log starts. */
  public void beforeReplay() {
    for (Kind kind : Kind.values()) {
      Path file = fileOf(kind);
      try {
        if (Files.exists(file)) {
          previous.put(kind, SyncedMark.read(file));
        }
      } catch (IOException e) {
        log.info(
            "Ignoring {}, so changes in the proxy while the daemon was down are judged by their"
                + " times. Cause: {}",
            file,
            e.toString());
      }
    }
    replayable.putAll(previous);
    copies.open();
    finder.start(previous);
    table.setSnapshotGate(this);
  }

  /**
   * Call when the log has started. A mark that it has not reached belongs to lost entries.
   *
   * @return whether any view is left to release
   */
  public boolean afterReplay() {
    finder.stop();
    snapshotBound.accumulateAndGet(table.appliedIndex(), Math::max);
    String current = identity.get().orElse("");
    previous.forEach(
        (kind, mark) -> {
          if (!mark.identity().equals(current)) {
            release(kind);
          }
        });
    for (Kind kind : Kind.values()) {
      if (!views.containsKey(kind)) {
        replayable.remove(kind);
        copies.load(kind, current).ifPresent(found -> views.put(kind, found));
      }
    }
    replayed.complete(null);
    return !views.isEmpty();
  }

  private synchronized void onFound(Kind kind, TableView view) {
    SyncedMark mark = Objects.requireNonNull(previous.get(kind));
    views.put(kind, new Recovered(view, mark.note()));
    savedIndexes.put(kind, mark.index());
  }

  /** Completes when the log has started. An endpoint can open before that. */
  public CompletableFuture<Optional<Recovered>> whenRecovered(Kind kind) {
    return replayed.thenApply(done -> Optional.ofNullable(views.get(kind)));
  }

  /** Frees a view. The file stays, in case this daemon dies before its first mark. */
  public void release(Kind kind) {
    finder.cancel(kind);
    views.remove(kind);
  }

  /** Saves a mark for the next daemon. Never blocks. */
  public void mark(Kind kind, long index, Bytes note) {
    if (!replayed.isDone()) {
      return;
    }
    // A later leader can replace the entries that only the last known replica has.
    long committed = Math.min(index, table.appliedIndex());
    SyncedMark mark =
        new SyncedMark(identity.get().orElse(""), committed, table.digestAt(kind, committed), note);
    if (unwritten.put(kind, mark) == null) {
      writer.execute(() -> write(kind));
    }
  }

  /**
   * A mark that has not reached the previous snapshot has its copy already. An absent proxy
   * therefore delays only one snapshot.
   */
  @Override
  public synchronized CompletableFuture<?> whenEarlierStatesAreObsolete() {
    savedIndexes.keySet().removeAll(holds.keySet());
    holds.clear();
    long index = table.appliedIndex();
    List<CompletableFuture<?>> all = new ArrayList<>();
    savedIndexes.forEach(
        (kind, saved) -> {
          if (saved < index) {
            Hold hold = new Hold(index, new CompletableFuture<>());
            holds.put(kind, hold);
            all.add(hold.released());
          }
        });
    return CompletableFuture.allOf(all.toArray(CompletableFuture<?>[]::new));
  }

  @Override
  public void beforeAdopting(long snapshotIndex) {
    synchronized (adoptionLock) {
      snapshotBound.accumulateAndGet(snapshotIndex, Math::max);
      Map.copyOf(replayable)
          .forEach(
              (kind, mark) -> {
                if (mark.index() < snapshotIndex
                    && replayable.remove(kind, mark)
                    && copies.mayCopy(mark)) {
                  copyRecords(kind, mark);
                }
              });
    }
  }

  /** A failure must not stop the snapshot, because the log would then fill the disk. */
  private void copyRecords(Kind kind, SyncedMark mark) {
    try {
      TableView records = rebuild(kind, mark);
      if (records != null) {
        copies.save(kind, mark, records);
      }
    } catch (IOException e) {
      log.info(
          "Cannot copy the records of {}, so the next daemon may have to judge the proxy's changes"
              + " by their times. Cause: {}",
          fileOf(kind),
          e.toString());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private @Nullable TableView rebuild(Kind kind, SyncedMark mark)
      throws IOException, InterruptedException {
    // The replay needs memory for a second replica. A member that has fallen behind can skip it.
    TableView current = table.freeze(kind);
    if (mark.digest().isPresent()
        && mark.digest().equals(table.digestAt(kind, current.appliedIndex()))) {
      return current;
    }
    if (freeHeapBytes.getAsLong() < SPARE_HEAP_BYTES + HEAP_PER_RECORD_BYTE * table.recordBytes()) {
      throw new IOException("the heap has no room for a second replica");
    }
    Map<Kind, TableView> found = new EnumMap<>(Kind.class);
    SessionTable unused =
        storedLog.replay(empty -> new MarkFinder(empty, found::put).start(Map.of(kind, mark)));
    return found.get(kind);
  }

  private synchronized void onSaved(Kind kind, long index) {
    savedIndexes.put(kind, index);
    Hold hold = holds.get(kind);
    if (hold != null && index >= hold.index()) {
      holds.remove(kind);
      hold.released().complete(null);
    }
  }

  private void write(Kind kind) {
    SyncedMark mark = unwritten.remove(kind);
    try {
      if (mark != null) {
        mark.write(fileOf(kind));
        replayable.put(kind, mark);
        onSaved(kind, mark.index());
        if (mark.index() >= snapshotBound.get()) {
          copies.delete(kind);
        }
      }
    } catch (IOException e) {
      if (!writeFailed.getAndSet(true)) {
        log.info(
            "Cannot write {}, so the next daemon may have to judge the proxy's changes by their"
                + " times. Cause: {}",
            fileOf(kind),
            e.toString());
      }
    }
  }
}
