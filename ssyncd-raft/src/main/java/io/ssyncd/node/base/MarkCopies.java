package io.ssyncd.node.base;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.node.base.SyncedReplicas.Recovered;
import io.ssyncd.session.Kind;
import io.ssyncd.table.TableView;
import io.ssyncd.table.state.KindSnapshot;
import io.ssyncd.table.state.SessionTable;
import io.ssyncd.table.state.TableListener;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the records of marks that a snapshot has overtaken, in one file for each kind: a {@link
 * SyncedMark}, then a {@link KindSnapshot}. No file outlasts a later order to erase purged records
 * from the disk. Thread-safe, but only one thread at a time may call {@link #save}.
 */
final class MarkCopies implements TableListener {
  private static final Logger log = LoggerFactory.getLogger(MarkCopies.class);

  /** A copy must leave space for the next snapshot and for the log up to it. */
  private static final long SPARE_BYTES = 512L << 20;

  private final Path directory;
  private final SessionTable table;

  /** The mark of each existing file. */
  private final Map<Kind, SyncedMark> marks = new ConcurrentHashMap<>();

  MarkCopies(Path directory, SessionTable table) {
    this.directory = directory;
    this.table = table;
  }

  private Path fileOf(Kind kind) {
    return directory.resolve("synced-" + kind.word() + ".records");
  }

  private Path temporaryOf(Kind kind) {
    return directory.resolve(fileOf(kind).getFileName() + ".new");
  }

  /** Call before the log starts. */
  void open() {
    for (Kind kind : Kind.values()) {
      deleteFile(temporaryOf(kind));
      try {
        if (Files.exists(fileOf(kind))) {
          marks.put(kind, SyncedMark.read(fileOf(kind)));
        }
      } catch (IOException e) {
        discardUnreadable(kind, e);
      }
    }
    table.onApplied(this);
  }

  boolean mayCopy(SyncedMark mark) {
    return !mayHavePurgedRecords(mark)
        && directory.toFile().getUsableSpace() > 2 * table.recordBytes() + SPARE_BYTES;
  }

  private boolean mayHavePurgedRecords(SyncedMark mark) {
    return mark.index() < table.lastDiskErasure().index();
  }

  void save(Kind kind, SyncedMark mark, TableView records) throws IOException {
    boolean replaced = false;
    try {
      AtomicFile.replace(
          fileOf(kind),
          temporaryOf(kind),
          to -> {
            to.write(mark.encode());
            KindSnapshot.write(records, to);
          },
          AtomicFile.FsyncMode.CONTENT_AND_DIRECTORY,
          () -> {});
      replaced = true;
    } finally {
      deleteFile(temporaryOf(kind));
      // A failed sync of the directory also leaves a file. An older file keeps its older mark.
      synchronized (this) {
        if (Files.exists(fileOf(kind)) && (replaced || !marks.containsKey(kind))) {
          marks.put(kind, mark);
        }
      }
      deletePurged();
    }
  }

  /** Call when the log has started. Deletes a file that belongs to another or a longer log. */
  Optional<Recovered> load(Kind kind, String identity) {
    if (!marks.containsKey(kind)) {
      return Optional.empty();
    }
    try (InputStream from = Files.newInputStream(fileOf(kind))) {
      SyncedMark mark = SyncedMark.read(from);
      if (mark.identity().equals(identity) && mark.index() <= table.appliedIndex()) {
        return Optional.of(new Recovered(KindSnapshot.read(from, kind), mark.note()));
      }
      delete(kind);
    } catch (IOException e) {
      discardUnreadable(kind, e);
    }
    return Optional.empty();
  }

  private void discardUnreadable(Kind kind, IOException cause) {
    log.info("Deleting {}, because it is unreadable: {}", fileOf(kind), cause.toString());
    marks.remove(kind);
    deleteFile(fileOf(kind));
  }

  synchronized void delete(Kind kind) {
    if (marks.containsKey(kind)) {
      deleteFile(fileOf(kind));
      marks.remove(kind);
    }
  }

  private void deleteFile(Path file) {
    try {
      if (Files.exists(file) && Files.deleteIfExists(file)) {
        AtomicFile.syncDirectory(directory);
      }
    } catch (IOException e) {
      log.warn(
          "Cannot delete {}, which can contain purged records. Delete it by hand. Cause: {}",
          file,
          e.toString());
    }
  }

  private void deletePurged() {
    marks.forEach(
        (kind, mark) -> {
          if (mayHavePurgedRecords(mark)) {
            delete(kind);
          }
        });
  }

  @Override
  public void applied(long index, @Nullable Entry entry, Outcome outcome) {
    deletePurged();
  }

  @Override
  public void restored(long index) {
    deletePurged();
  }
}
