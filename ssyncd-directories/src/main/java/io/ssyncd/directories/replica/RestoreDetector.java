package io.ssyncd.directories.replica;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.disk.ContentReader;
import io.ssyncd.directories.disk.EntryStat;
import io.ssyncd.directories.index.DirectoryIndex.Variable;
import io.ssyncd.directories.index.EntryTable.Row;
import io.ssyncd.directories.merge.Content;
import io.ssyncd.directories.replica.StopException.Cause;
import java.io.IOException;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notices a backup that was restored over the tree while the daemon was stopped, and that left the
 * current marker in place. The evidence is a file that was written after the stop, but has a
 * modification time from before it. Until the first scan has ended, the {@link Publisher} defers
 * the changes that were made to known paths before the start. Thread-safe.
 *
 * <p>If such a file is a new copy and is no newer than the indexed version, the member rejoins. Any
 * other may also be a deployment, so deletions and replacements are held for an operator.
 */
final class RestoreDetector {
  private static final Logger log = LoggerFactory.getLogger(RestoreDetector.class);

  /** How long an event may take to reach the publisher's queue. */
  private static final long EVENT_DELAY_MS = 1_000;

  private static final int MAX_RENAME_SOURCES = 32;

  private final Store store;

  // These times are in milliseconds since the epoch.
  private final long started = System.currentTimeMillis();
  private final long caughtUp;
  private final long stoppedIdle;

  private volatile boolean running;
  private volatile boolean suspected;

  RestoreDetector(Store store) {
    this.store = store;
    this.caughtUp = store.locked(() -> store.index.get(Variable.CAUGHT_UP));
    this.stoppedIdle = store.locked(() -> store.index.get(Variable.STOPPED_IDLE));
    boolean stopKnown = store.locked(() -> store.index.get(Variable.STOP_UNKNOWN)) == 0;
    this.running = !store.newIndex && !store.receiveOnly && stopKnown;
  }

  boolean isRunning() {
    return running;
  }

  /** Returns whether the entry's last change may be part of a restore that is not noticed yet. */
  boolean mayBeRestored(EntryStat stat) {
    return running && NANOSECONDS.toMillis(stat.changedNanos()) <= started;
  }

  /** Examines an entry that differs from the index. Throws if the member must rejoin. */
  void examine(String path, EntryStat stat, ContentReader reader) throws IOException {
    long stopped = publishedUntil(stat);
    if (!mayBeRestored(stat)
        || !stat.isFile()
        || NANOSECONDS.toMillis(stat.modifiedNanos()) >= stopped
        || NANOSECONDS.toMillis(stat.changedNanos()) <= stopped) {
      return;
    }
    Row row = store.locked(() -> Optional.ofNullable(store.index.entries.get(path))).orElse(null);
    Content indexed = row == null ? null : row.version().live();
    if (row == null || indexed == null || !indexed.isFile()) {
      return;
    }
    long created = NANOSECONDS.toMillis(stat.createdNanos());
    boolean newFile = created > row.time();
    if (newFile && created <= stopped) {
      // The file was prepared before the stop, and was then renamed into place.
      return;
    }
    if (newFile && stat.modifiedNanos() <= indexed.modifiedNanos()) {
      throw new StopException(
          Cause.REJOIN,
          RawPaths.display(path) + " was restored from a backup while replication was stopped");
    }
    if (!suspected && hasUnknownData(path, stat, indexed, reader)) {
      suspected = true;
      log.warn(
          "Directory {}: {} was replaced by an earlier file while replication was stopped. A backup"
              + " may have been restored, so deletions and replacements are held for an hour.",
          store.config.name(),
          RawPaths.display(path));
    }
  }

  /** Returns a time before which the last run had published all writes to such a file. */
  private long publishedUntil(EntryStat stat) {
    long settleMs = store.config.settle().toMillis();
    if (stat.size() >= store.config.bigFileBytes()) {
      settleMs += store.config.bigSettle().toMillis();
    }
    return Math.max(stoppedIdle, caughtUp - settleMs - EVENT_DELAY_MS);
  }

  /** Returns false if only the attributes have changed, or if an indexed file was renamed here. */
  private boolean hasUnknownData(String path, EntryStat stat, Content indexed, ContentReader reader)
      throws IOException {
    if (stat.size() == indexed.size() && stat.modifiedNanos() == indexed.modifiedNanos()) {
      return false;
    }
    Content content = reader.read(path, stat, indexed, false);
    return content != null
        && !content.hasSameData(indexed)
        && store.locked(
            () ->
                store.index.entries.pathsWithData(content, MAX_RENAME_SOURCES).stream()
                    .map(store.index.entries::get)
                    .noneMatch(
                        each ->
                            each != null
                                && each.version().content().modifiedNanos()
                                    == content.modifiedNanos()));
  }

  /** Call this after each full scan. */
  void finish() {
    if (running && suspected) {
      store.runLocked(() -> store.index.set(Variable.RESTORED, System.currentTimeMillis()));
    }
    store.runLocked(() -> store.index.set(Variable.STOP_UNKNOWN, 0));
    running = false;
  }
}
