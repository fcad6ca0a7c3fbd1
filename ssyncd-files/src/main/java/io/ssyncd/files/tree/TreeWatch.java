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
 * Says when to scan a tree. The kernel's events are a hint: some are lost, so a scan is due from
 * time to time whatever they say. Used by one thread, but for {@link #isComplete} and {@link
 * #overflows}.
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

  /** Whether a restless path has changed since the last scan. That makes no scan due. */
  private boolean restlessChanged;

  /** Whether the last scan found an open file that the other edits still wait for. */
  private boolean awaitsOpenFile;

  private boolean scanBeganQuiet;
  private final AtomicLong overflows = new AtomicLong();

  /**
   * Of a directory that may not be there yet.
   *
   * @param settle for how long nothing has to change
   * @param nanos as {@link System#nanoTime} has them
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
    this.changedNanos = scannedNanos - settle.toNanos(); // the first scan is due at once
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

  /** Whether something has changed and nothing more since, or it is time anyway. */
  boolean isDue() {
    note();
    return dueInNanos(nanos.getAsLong()) <= 0;
  }

  /** Whether anything has changed since the last scan, or may have without a word. */
  boolean hasNews() {
    note();
    return changed || restlessChanged || !complete;
  }

  /** Whether edits may be published: the tree has settled, or the time to wait for it is over. */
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

  /** Processes the events that have arrived. */
  void note() {
    noteDuringScan();
    if (!changed && isQuiet()) {
      settling.endHold();
    }
  }

  /** The same, but it ends no hold, because the scan may still find an open file. */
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

  /** In how many milliseconds that may be, if nothing is told before. */
  long dueInMs() {
    return Math.max(
        0, Duration.ofNanos(dueInNanos(nanos.getAsLong())).plusNanos(999_999).toMillis());
  }

  /** Has something run when there is something to hear, by a thread that else sleeps. */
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
        Thread.sleep(PAUSE.toMillis()); // somebody may be writing all the time
      }
    } catch (ClosedWatchServiceException | InterruptedException e) {
      log.debug("Stopped watching {} for changes.", root, e);
    }
  }

  /** Which directory it is: nobody tells when another one takes its name. */
  private @Nullable Object place() {
    try {
      return Files.readAttributes(root, BasicFileAttributes.class).fileKey();
    } catch (IOException e) {
      return null; // there is none, which a scan says
    }
  }

  /** Takes what was told, and says whether that was anything. */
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
      if (!key.reset()) { // the directory is gone
        any |= keys.remove(key);
      }
    }
    return any;
  }

  private @Nullable WatchKey poll() {
    WatchKey first = told.poll();
    return first != null || service == null ? first : service.poll();
  }

  /** Records a change. Excluded and restless files do not keep the tree from settling. */
  private boolean delaysOthers(Path file) {
    String path = root.relativize(file).toString();
    if (file.endsWith(TreeRules.OWN) || excludes.has(path)) {
      return false;
    }
    boolean delays = settling.changed(path);
    restlessChanged |= !delays;
    return delays;
  }

  /** A scan begins: what changes from here on is for the next one. */
  void scanBegins() {
    note();
    scanBeganQuiet = isQuiet();
    settling.scanBegins(scanBeganQuiet);
    // A scan that withholds changing files must be repeated once they have settled.
    changed = settling.isChurning() && !scanBeganQuiet;
    restlessChanged = false;
    scannedNanos = nanos.getAsLong();
  }

  /**
   * Watches all directories that a scan found, and no others. Where one was not watched before,
   * something may have changed that nobody told.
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
      // Gives the key that there is, if the directory is watched already.
      to.add(directory.register(by, ENTRY_CREATE, ENTRY_DELETE, ENTRY_MODIFY));
    } catch (NoSuchFileException | NotDirectoryException e) {
      again(); // it is gone, which is news
    }
  }

  private void again() {
    changed = true;
    changedNanos = nanos.getAsLong();
    settling.hold();
  }

  /**
   * A scan has ended.
   *
   * @param whole false if the scan failed; it is then repeated at growing intervals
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

  /** Ends a scan that must be repeated, because no event reports that a file was closed. */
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
