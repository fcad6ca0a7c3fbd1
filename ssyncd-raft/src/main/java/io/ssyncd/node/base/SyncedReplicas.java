package io.ssyncd.node.base;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.table.TableView;
import io.ssyncd.table.state.SessionTable;
import io.ssyncd.table.state.TableListener;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells a restarted daemon which records its proxy had, by saving only a log index. Thread-safe.
 *
 * <p><b>A view has exactly the records of its marked index, or does not exist.</b> A mark never
 * exceeds the applied index, and a starting log applies its stored entries up to there without a
 * quorum. This class takes a copy-on-write view when that replay passes the mark, so later entries
 * and the leader's snapshot cannot affect it. If the replay begins with a newer snapshot, that
 * snapshot serves only if its digest proves that the records are the same. This member's own
 * snapshot therefore replaces the previous one only once the saved marks have reached it.
 */
public final class SyncedReplicas implements TableListener {
  private static final Logger log = LoggerFactory.getLogger(SyncedReplicas.class);

  /** The records at the previous daemon's mark, with their stored times. */
  public record Recovered(TableView records, Bytes note) {}

  /** A snapshot that waits for a mark. */
  private record Hold(long index, CompletableFuture<Void> released) {}

  private final Path directory;
  private final SessionTable table;
  private final Supplier<Optional<String>> identity;
  private final Executor writer;

  /** The previous daemon's marks that the replay has not reached. Guarded by this object. */
  private final Map<Kind, SyncedMark> awaited = new ConcurrentHashMap<>();

  private final Map<Kind, SyncedMark> previous = new ConcurrentHashMap<>();
  private final Map<Kind, TableView> views = new ConcurrentHashMap<>();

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
      Path directory, SessionTable table, Supplier<Optional<String>> identity, Executor writer) {
    this.directory = directory;
    this.table = table;
    this.identity = identity;
    this.writer = writer;
  }

  private Path fileOf(Kind kind) {
    return directory.resolve("synced-" + kind.word());
  }

  /** Reads the previous daemon's marks. Call before the log starts. */
  public synchronized void beforeReplay() {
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
    awaited.putAll(previous);
    if (!awaited.isEmpty()) {
      table.onApplied(this);
    }
    table.setSnapshotGate(this::holdSnapshot);
  }

  /**
   * Call when the log has started. A mark that it has not reached belongs to lost entries.
   *
   * @return whether any view is left to release
   */
  public boolean afterReplay() {
    table.noMore(this);
    synchronized (this) {
      awaited.clear();
    }
    String current = identity.get().orElse("");
    previous.forEach(
        (kind, mark) -> {
          if (!mark.identity().equals(current)) {
            release(kind);
          }
        });
    replayed.complete(null);
    return !views.isEmpty();
  }

  @Override
  public void beforeApplying(long index) {
    takeViews(mark -> mark.index() < index, /* exact= */ true);
  }

  @Override
  public void applied(long index, @Nullable Entry entry, Outcome outcome) {
    takeViews(mark -> mark.index() == index, /* exact= */ true);
  }

  @Override
  public void restored(long index) {
    takeViews(mark -> mark.index() == index, /* exact= */ true);
    takeViews(mark -> mark.index() < index, /* exact= */ false);
  }

  private synchronized void takeViews(Predicate<SyncedMark> isReached, boolean exact) {
    awaited.forEach(
        (kind, mark) -> {
          if (isReached.test(mark)) {
            awaited.remove(kind);
            OptionalLong digest = table.digestAt(kind, table.appliedIndex());
            if (mark.digest().isPresent() ? mark.digest().equals(digest) : exact) {
              views.put(kind, table.freeze(kind));
              savedIndexes.put(kind, mark.index());
            }
          }
        });
  }

  /** Completes when the log has started. An endpoint can open before that. */
  public CompletableFuture<Optional<Recovered>> whenRecovered(Kind kind) {
    return replayed.thenApply(done -> find(kind));
  }

  private Optional<Recovered> find(Kind kind) {
    TableView view = views.get(kind);
    SyncedMark mark = previous.get(kind);
    return view == null || mark == null
        ? Optional.empty()
        : Optional.of(new Recovered(view, mark.note()));
  }

  /** Frees a view. The file stays, in case this daemon dies before its first mark. */
  public void release(Kind kind) {
    synchronized (this) {
      awaited.remove(kind);
    }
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
   * A mark that has not reached the previous snapshot is useless already. An absent proxy therefore
   * delays only one snapshot.
   */
  private synchronized CompletableFuture<?> holdSnapshot() {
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
        onSaved(kind, mark.index());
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
