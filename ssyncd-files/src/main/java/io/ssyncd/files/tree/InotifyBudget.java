package io.ssyncd.files.tree;

import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.WatchService;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Limits the daemon's use of inotify. The kernel's limits apply to all programs of a user together,
 * and a keepalived that gets no watch never rereads its track file. Thread-safe.
 *
 * <p>The daemon takes at most half of the instances and three quarters of the watches. The kernel
 * does not show how many the other programs hold, so a refusal lowers the daemon's share further.
 */
public final class InotifyBudget {
  private static final Logger log = LoggerFactory.getLogger(InotifyBudget.class);

  public static final InotifyBudget PROCESS =
      new InotifyBudget(
          () -> readLimit("watches", 8192), () -> readLimit("instances", 128), System::nanoTime);

  private static final int SPARE_INSTANCES = 4;
  private static final long SHORTAGE_NANOS = TimeUnit.HOURS.toNanos(1);

  private final LongSupplier watchLimit;
  private final LongSupplier instanceLimit;
  private final LongSupplier nanoClock;
  private long limit;
  private long limitReadNanos;
  private long shortageNanos;
  private long allowedWatches;
  private long watches;
  private int instances;

  InotifyBudget(LongSupplier watchLimit, LongSupplier instanceLimit, LongSupplier nanoClock) {
    this.watchLimit = watchLimit;
    this.instanceLimit = instanceLimit;
    this.nanoClock = nanoClock;
  }

  /** Returns the lower of the limits of the host and of the user namespace. */
  private static long readLimit(String resource, long fallback) {
    long lowest = Long.MAX_VALUE;
    for (String prefix : List.of("fs/inotify/max_user_", "user/max_inotify_")) {
      Path file = Path.of("/proc/sys", prefix + resource);
      try {
        // Files.readString would first read a single byte, after which a sysctl returns no more.
        lowest = Math.min(lowest, Long.parseLong(String.join("", Files.readAllLines(file))));
      } catch (IOException | NumberFormatException e) {
        log.debug("Cannot read {}.", file, e);
      }
    }
    return lowest == Long.MAX_VALUE ? fallback : lowest;
  }

  private long allowedWatches() {
    long now = nanoClock.getAsLong();
    if (limit == 0 || now - limitReadNanos >= TimeUnit.SECONDS.toNanos(1)) {
      limitReadNanos = now;
      long current = watchLimit.getAsLong();
      if (current != limit || now - shortageNanos >= SHORTAGE_NANOS) {
        limit = current;
        allowedWatches = limit * 3 / 4;
      }
    }
    return allowedWatches;
  }

  /** Every tree may have this many watches, and the larger trees make room for them. */
  private long smallTreeWatches() {
    return Math.min(64, limit / 128);
  }

  private static void requireFreeInstances(int count) throws IOException {
    if (count > 0) {
      WatchService instance = FileSystems.getDefault().newWatchService();
      try (instance) {
        requireFreeInstances(count - 1);
      }
    }
  }

  public Share newShare() {
    return new Share();
  }

  /** Accounts for one inotify instance and its watches. */
  public final class Share {
    private boolean hasInstance;
    private int held;

    private Share() {}

    /** Fails if another instance would leave too few to other programs. */
    public void acquireInstance() throws IOException {
      synchronized (InotifyBudget.this) {
        if (instances >= instanceLimit.getAsLong() / 2) {
          throw new IOException("ssyncd uses at most half of fs.inotify.max_user_instances");
        }
        requireFreeInstances(1 + SPARE_INSTANCES);
        hasInstance = true;
        instances++;
      }
    }

    void setWatches(int nowHeld) {
      synchronized (InotifyBudget.this) {
        // A scan may still be running after the release.
        if (hasInstance) {
          watches += nowHeld - held;
          held = nowHeld;
        }
      }
    }

    /**
     * Records how many watches the instance holds, and returns how many it may add. If the result
     * is negative, the caller must remove that many.
     */
    public long spareWatches(int nowHeld) {
      synchronized (InotifyBudget.this) {
        setWatches(nowHeld);
        long spare = allowedWatches() - watches;
        return Math.max(spare, smallTreeWatches() - held);
      }
    }

    /** Returns whether a shortage would take watches from this instance. */
    public boolean canReleaseWatches() {
      synchronized (InotifyBudget.this) {
        return held > smallTreeWatches();
      }
    }

    /** Lowers the daemon's share for an hour, or until the limit changes. */
    public void onWatchRefused() {
      synchronized (InotifyBudget.this) {
        if (allowedWatches() == limit * 3 / 4) {
          log.warn(
              "This user's programs have used up their {} inotify watches, so ssyncd releases some"
                  + " of its own. Raise fs.inotify.max_user_watches, and restart keepalived if it"
                  + " started during the shortage.",
              limit);
        }
        shortageNanos = nanoClock.getAsLong();
        allowedWatches = Math.min(allowedWatches, watches * 3 / 4);
      }
    }

    /** Call this when the instance is closed. */
    public void release() {
      synchronized (InotifyBudget.this) {
        setWatches(0);
        instances -= hasInstance ? 1 : 0;
        hasInstance = false;
      }
    }
  }
}
