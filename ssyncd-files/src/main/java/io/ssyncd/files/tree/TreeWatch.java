package io.ssyncd.files.tree;

import static java.nio.file.StandardWatchEventKinds.ENTRY_CREATE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_DELETE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_MODIFY;
import static java.nio.file.StandardWatchEventKinds.OVERFLOW;

import io.ssyncd.files.TreeRules;
import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.log.concurrent.Threads;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.ClosedWatchServiceException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.WatchEvent;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides when a file set's directory must be scanned. inotify events can be lost, so scans are
 * also due periodically. Used by one thread, except for {@link #isComplete} and {@link #overflows}.
 */
final class TreeWatch implements Closeable {
  private static final Logger log = LoggerFactory.getLogger(TreeWatch.class);

  private static final Duration WATCHED = Duration.ofSeconds(60);
  private static final Duration UNWATCHED = Duration.ofSeconds(10);

  private static final Duration PAUSE = Duration.ofMillis(50);

  private final Path root;
  private final Excludes excludes;
  private final Duration settle;
  private final LongSupplier nanos;
  private final @Nullable WatchService service;
  private final Queue<WatchKey> told = new ConcurrentLinkedQueue<>();
  private Set<WatchKey> keys = new HashSet<>();
  private @Nullable Object place;
  private volatile boolean complete;
  private boolean changed = true;
  private long changedNanos;
  private long scannedNanos;
  private final Backoff patience;
  private final Settling settling;

  /**
   * Whether a continuously changing path has changed since the last scan. Such a change does not
   * trigger a scan.
   */
  private boolean restlessChanged;

  /**
   * Whether the last scan found a file that is open for writing and still delays the publication of
   * other edits.
   */
  private boolean awaitsOpenFile;

  private boolean scanBeganQuiet;
  private final AtomicLong overflows = new AtomicLong();

  /**
   * Creates a watcher for a directory that need not exist yet.
   *
   * @param settle the quiet period that must follow a change
   * @param nanos a clock like {@link System#nanoTime}
   */
  TreeWatch(Path root, Excludes excludes, Duration settle, LongSupplier nanos) {
    this.root = root;
    this.excludes = excludes;
    this.settle = settle;
    this.nanos = nanos;
    this.patience = new Backoff(settle, WATCHED, Duration.ofMillis(100));
    this.settling = new Settling(settle, nanos);
    this.service = open(root);
    this.place = place();
    this.scannedNanos = nanos.getAsLong();
    this.changedNanos =
        scannedNanos - settle.toNanos(); // This makes the first scan due immediately.
  }

  private static @Nullable WatchService open(Path root) {
    try {
      return FileSystems.getDefault().newWatchService();
    } catch (IOException e) {
      log.warn(
          "Cannot watch {} with inotify, so edits are detected only by periodic scans: {}",
          root,
          e.toString());
      return null;
    }
  }

  /**
   * Returns whether a scan is due, because the quiet period after a change has passed or a periodic
   * scan is needed.
   */
  boolean isDue() {
    note();
    return dueInNanos(nanos.getAsLong()) <= 0;
  }

  /**
   * Returns whether a file has changed since the last scan, or may have changed in an unwatched
   * directory.
   */
  boolean hasNews() {
    note();
    return changed || restlessChanged || !complete;
  }

  /**
   * Returns whether edits may be published, because the quiet period has passed or the wait for it
   * has timed out.
   */
  boolean isSettled() {
    note();
    return settling.isForced() || (!awaitsOpenFile && isQuiet());
  }

  private boolean isQuiet() {
    return nanos.getAsLong() - changedNanos >= settle.toNanos();
  }

  /** Whether the last scan still describes what is to be published. */
  boolean isScanCurrent() {
    note();
    return settling.isForced() || (!changed && complete);
  }

  Settling settling() {
    return settling;
  }

  /** Processes the pending inotify events. */
  void note() {
    noteDuringScan();
    if (!changed && isQuiet()) {
      settling.endHold();
    }
  }

  /**
   * Processes the pending inotify events without ending the wait for a quiet directory, because the
   * running scan may still find an open file.
   */
  void noteDuringScan() {
    if (hear()) {
      again();
      patience.reset();
    }
  }

  private long dueInNanos(long now) {
    long periodic = (complete ? WATCHED : UNWATCHED).toNanos() - (now - scannedNanos);
    long anyway = Math.min(periodic, settling.dueInNanos(now));
    return changed ? Math.min(anyway, patience.current().toNanos() - (now - changedNanos)) : anyway;
  }

  /**
   * Returns the milliseconds until the next scan is due, assuming that no further event arrives.
   */
  long dueInMs() {
    return Math.max(
        0, Duration.ofNanos(dueInNanos(nanos.getAsLong())).plusNanos(999_999).toMillis());
  }

  /** Starts a background thread that runs the callback whenever inotify events are pending. */
  void onChange(Runnable news) {
    WatchService from = service;
    if (from != null) {
      Threads.startDaemon("files-watch", () -> listen(from, news));
    }
  }

  private void listen(WatchService from, Runnable news) {
    try {
      while (true) {
        told.add(from.take());
        news.run();
        Thread.sleep(
            PAUSE.toMillis()); // Limit the callback rate, because a program may write continuously.
      }
    } catch (ClosedWatchServiceException | InterruptedException e) {
      log.debug("Stopped watching {} for changes.", root, e);
    }
  }

  /**
   * Returns the directory's device and inode, or null if it is missing. No event reports that
   * another directory has replaced it.
   */
  private @Nullable Object place() {
    try {
      return Files.readAttributes(root, BasicFileAttributes.class).fileKey();
    } catch (IOException e) {
      return null; // The next scan reports the missing directory.
    }
  }

  /** Consumes the pending inotify events, and returns whether any of them requires a scan. */
  private boolean hear() {
    Object now = place();
    boolean any = !Objects.equals(now, place);
    place = now;
    for (WatchKey key = poll(); key != null; key = poll()) {
      for (WatchEvent<?> event : key.pollEvents()) {
        if (event.kind() == OVERFLOW) {
          long unused = overflows.incrementAndGet();
          settling.changesLost();
          any = true;
        } else {
          any |= delaysOthers(((Path) key.watchable()).resolve((Path) event.context()));
        }
      }
      if (!key.reset()) { // The watched directory was deleted.
        any |= keys.remove(key);
      }
    }
    return any;
  }

  private @Nullable WatchKey poll() {
    WatchKey first = told.poll();
    return first != null || service == null ? first : service.poll();
  }

  /**
   * Records a change, and returns whether it restarts the quiet period. Changes to excluded or
   * continuously changing files do not.
   */
  private boolean delaysOthers(Path file) {
    String path = root.relativize(file).toString();
    if (file.endsWith(TreeRules.OWN) || excludes.has(path)) {
      return false;
    }
    boolean delays = settling.changed(path);
    restlessChanged |= !delays;
    return delays;
  }

  /** Called when a scan starts. Later changes count towards the next scan. */
  void scanBegins() {
    note();
    scanBeganQuiet = isQuiet();
    settling.scanBegins(scanBeganQuiet);
    // A scan that skips changing files must be repeated once they stop changing.
    changed = settling.isChurning() && !scanBeganQuiet;
    restlessChanged = false;
    scannedNanos = nanos.getAsLong();
  }

  /**
   * Watches exactly the given directories. Adding a watch schedules another scan, because earlier
   * changes in that directory produced no events.
   */
  void cover(Collection<String> directories) {
    if (service == null) {
      return;
    }
    Set<WatchKey> next = new HashSet<>();
    boolean all = true;
    try {
      for (String each : directories) {
        watch(service, root.resolve(each), next);
      }
    } catch (IOException e) {
      all = false;
      if (complete || keys.isEmpty()) {
        log.warn(
            "Cannot watch all directories below {} with inotify, so they are scanned more often:"
                + " {}",
            root,
            e.toString());
      }
    }
    if (!keys.containsAll(next)) {
      again();
    }
    keys.removeAll(next);
    keys.forEach(WatchKey::cancel);
    keys = next;
    complete = all;
  }

  private void watch(WatchService by, Path directory, Set<WatchKey> to) throws IOException {
    try {
      // Registering an already watched directory returns its existing key.
      to.add(directory.register(by, ENTRY_CREATE, ENTRY_DELETE, ENTRY_MODIFY));
    } catch (NoSuchFileException | NotDirectoryException e) {
      again(); // The directory was deleted after the scan, which counts as a change.
    }
  }

  private void again() {
    changed = true;
    changedNanos = nanos.getAsLong();
    settling.hold();
  }

  /**
   * Called when a scan ends.
   *
   * @param whole false if the scan failed; it is then retried with exponential backoff
   */
  void scanEnds(boolean whole) {
    awaitsOpenFile = false;
    if (whole) {
      patience.reset();
    } else {
      backOff();
    }
    if (!whole || (scanBeganQuiet && !changed)) {
      settling.endHold();
    }
  }

  /**
   * Called when a scan ends with a file still open for writing. Schedules another scan, because no
   * event reports that a file was closed.
   */
  void scanEndsWithOpenFile() {
    awaitsOpenFile = true;
    backOff();
  }

  private void backOff() {
    again();
    patience.increase();
  }

  boolean isComplete() {
    return complete;
  }

  long overflows() {
    return overflows.get();
  }

  @Override
  public void close() {
    try {
      if (service != null) {
        service.close();
      }
    } catch (IOException e) {
      log.warn("Cannot close the inotify watch on {}: {}", root, e.toString());
    }
  }
}
