package io.ssyncd.directories.disk;

import static io.ssyncd.directories.disk.SystemCalls.LIBC;

import io.ssyncd.directories.RawPaths;
import io.ssyncd.files.tree.InotifyBudget;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import jnr.constants.platform.Errno;
import jnr.constants.platform.OpenFlags;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watches the directories of a tree with inotify(7). Java's WatchService is not used, because it
 * does not report that a file was closed, and overflows early. Thread-safe.
 */
public final class Watcher implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Watcher.class);

  private static final int IN_MODIFY = 0x2;
  private static final int IN_ATTRIB = 0x4;
  private static final int IN_CLOSE_WRITE = 0x8;
  private static final int IN_MOVED_FROM = 0x40;
  private static final int IN_MOVED_TO = 0x80;
  private static final int IN_CREATE = 0x100;
  private static final int IN_DELETE = 0x200;
  private static final int IN_DELETE_SELF = 0x400;
  private static final int IN_UNMOUNT = 0x2000;
  private static final int IN_Q_OVERFLOW = 0x4000;
  private static final int IN_IGNORED = 0x8000;
  private static final int IN_EXCL_UNLINK = 0x4000000;
  private static final int IN_ISDIR = 0x40000000;
  private static final int MASK =
      IN_MODIFY
          | IN_ATTRIB
          | IN_CLOSE_WRITE
          | IN_MOVED_FROM
          | IN_MOVED_TO
          | IN_CREATE
          | IN_DELETE
          | IN_EXCL_UNLINK;
  private static final int EVENT_HEADER_BYTES = 16;
  private static final short POLLIN = 1;
  private static final int UNWATCHED = -1;

  /**
   * Limits the memory for paths, which uploaders choose. It suffices for about 500,000 directories.
   */
  private static final int MAX_BYTES = 96 << 20;

  private static final int BYTES_PER_DIRECTORY = 150;

  /** Files that always exist. Watching them briefly proves that other programs can get watches. */
  private static final List<String> PROBE_FILES =
      List.of("cmdline", "comm", "limits", "maps", "mounts", "stat", "statm", "status");

  private static final long PROBE_NANOS = 1_000_000_000;

  private final byte[] events = new byte[64 * 1024];
  private final Map<Integer, String> paths = new HashMap<>();
  private final NavigableMap<String, Integer> watches = new TreeMap<>();
  private long bytes;

  /** The directories that did not fit, during the last full scan and since. */
  private int refusedInLastScan;

  private int refused;
  private final InotifyBudget.Share share = InotifyBudget.PROCESS.newShare();
  private int fd = -1;
  private long probedNanos = System.nanoTime();

  /** Receives events. They only name paths to inspect, and are never replayed. */
  public interface Listener {
    /**
     * @param newDirectory whether a directory appeared, whose entries have caused no events
     * @param renamed whether the entry was renamed, so that it may appear at another path
     */
    void changed(String path, boolean newDirectory, boolean renamed);

    void eventsLost();

    /** All watches have ended, even if the file system is mounted again at once. */
    void unmounted();
  }

  public Watcher() {
    try {
      share.acquireInstance();
      fd = LIBC.inotify_init1(OpenFlags.O_CLOEXEC.intValue() | OpenFlags.O_NONBLOCK.intValue());
      if (fd < 0) {
        throw new IOException(Errno.valueOf(SystemCalls.errno()).description());
      }
    } catch (IOException e) {
      log.warn(
          "Cannot use inotify ({}), so a shared directory is scanned every minute. Raise the sysctl"
              + " fs.inotify.max_user_instances, and restart the daemon.",
          e.getMessage());
    }
  }

  /** Watches a directory, or records it as unwatched. Call this before reading its entries. */
  public synchronized void watch(String path, Descriptor directory) {
    if (bytes > MAX_BYTES && !watches.containsKey(path)) {
      refused++;
      return;
    }
    boolean allowed =
        share.spareWatches(paths.size()) > 0 || watches.getOrDefault(path, UNWATCHED) != UNWATCHED;
    int watch = allowed ? addWatch(directory.pinnedPath().toString(), MASK) : UNWATCHED;
    Integer replaced = watches.put(path, watch);
    if (replaced == null) {
      bytes += cost(path);
    } else if (replaced != watch) {
      release(replaced);
    }
    // The kernel returns the same watch for a directory that was renamed.
    String formerPath = watch == UNWATCHED ? null : paths.put(watch, path);
    if (formerPath != null && !formerPath.equals(path)) {
      remove(formerPath);
    }
    releaseExcessWatches();
  }

  private int addWatch(String file, int mask) {
    int watch = LIBC.inotify_add_watch(fd, Descriptor.cString(file), mask);
    if (watch < 0 && SystemCalls.errno() == Errno.ENOSPC.intValue()) {
      share.onWatchRefused();
    }
    return Math.max(UNWATCHED, watch);
  }

  /** The periodic scan takes over the directories that lose their watch. */
  private void releaseExcessWatches() {
    long excess = -share.spareWatches(paths.size());
    for (var rest = watches.descendingMap().entrySet().iterator(); excess > 0 && rest.hasNext(); ) {
      int watch = rest.next().setValue(UNWATCHED);
      if (watch != UNWATCHED) {
        release(watch);
        excess--;
      }
    }
  }

  /** Notices a shortage that other programs have caused since the tree was watched. */
  private synchronized void leaveWatchesToOthers() {
    if (System.nanoTime() - probedNanos >= PROBE_NANOS) {
      probedNanos = System.nanoTime();
      if (share.canReleaseWatches()) {
        List<Integer> probes =
            PROBE_FILES.stream()
                .map(name -> addWatch("/proc/self/" + name, IN_DELETE_SELF))
                .toList();
        probes.forEach(watch -> LIBC.inotify_rm_watch(fd, watch));
      }
      releaseExcessWatches();
    }
  }

  /** Forgets a directory that has left its path, and the directories below it. */
  public synchronized void forget(String path) {
    Integer own = remove(path);
    if (own != null) {
      release(own);
    }
    Map<String, Integer> below = watches.subMap(path + "/", path + "0");
    below.values().forEach(this::release);
    below.keySet().forEach(each -> bytes -= cost(each));
    below.clear();
  }

  private @Nullable Integer remove(String path) {
    Integer watch = watches.remove(path);
    bytes -= watch == null ? 0 : cost(path);
    return watch;
  }

  private static int cost(String path) {
    return BYTES_PER_DIRECTORY + path.length();
  }

  /**
   * Returns whether some directories are not even in {@link #unwatched}, so only a full scan covers
   * them.
   */
  public synchronized boolean hasRefusedDirectories() {
    return refused + refusedInLastScan > 0;
  }

  public synchronized void fullScanEnded() {
    refusedInLastScan = refused;
    refused = 0;
  }

  private void release(int watch) {
    if (paths.remove(watch) != null) {
      LIBC.inotify_rm_watch(fd, watch);
    }
  }

  /** Returns whether a directory is watched, or known to be unwatched. */
  public synchronized boolean knows(String path) {
    return watches.containsKey(path);
  }

  public synchronized int watchCount() {
    return paths.size();
  }

  public synchronized int unwatchedCount() {
    return watches.size() - paths.size() + Math.max(refused, refusedInLastScan);
  }

  public synchronized List<String> unwatched() {
    return watches.entrySet().stream()
        .filter(each -> each.getValue() == UNWATCHED)
        .map(Map.Entry::getKey)
        .toList();
  }

  /**
   * Waits up to a second for events, and delivers them. One thread calls this and {@link #close}.
   */
  public void deliverEvents(Listener listener) {
    ByteBuffer request = ByteBuffer.allocate(8).order(ByteOrder.nativeOrder());
    // poll(2) ignores a negative descriptor, and then only sleeps.
    LIBC.poll(request.putInt(fd).putShort(POLLIN).array(), 1, 1000);
    leaveWatchesToOthers();
    ByteBuffer in = ByteBuffer.wrap(events).order(ByteOrder.nativeOrder());
    long size;
    do {
      size = LIBC.read(fd, events, events.length);
      for (int at = 0; at < size; at += EVENT_HEADER_BYTES + in.getInt(at + 12)) {
        int mask = in.getInt(at + 4);
        String directory = pathOf(in.getInt(at), (mask & IN_IGNORED) != 0);
        if ((mask & IN_UNMOUNT) != 0) {
          listener.unmounted();
        } else if ((mask & IN_Q_OVERFLOW) != 0) {
          listener.eventsLost();
        } else if (directory != null && in.getInt(at + 12) > 0) {
          listener.changed(
              RawPaths.child(directory, Descriptor.readCString(events, at + EVENT_HEADER_BYTES)),
              (mask & IN_ISDIR) != 0 && (mask & (IN_CREATE | IN_MOVED_TO)) != 0,
              (mask & IN_MOVED_FROM) != 0);
        }
      }
    } while (size > events.length / 2);
  }

  private synchronized @Nullable String pathOf(int watch, boolean ended) {
    String path = ended ? paths.remove(watch) : paths.get(watch);
    if (ended && path != null) {
      remove(path);
    }
    return path;
  }

  @Override
  public synchronized void close() {
    LIBC.close(fd);
    fd = -1;
    share.release();
  }
}
