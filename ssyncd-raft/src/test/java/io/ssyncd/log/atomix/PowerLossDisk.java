package io.ssyncd.log.atomix;

import io.ssyncd.log.atomix.storage.LogFiles;
import io.ssyncd.log.atomix.storage.LogSyncer;
import io.ssyncd.log.atomix.storage.SegmentFileSyncer;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Arrays;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Simulates a disk that stalls or loses power. Once tracking is enabled, each synced file is
 * copied. After a power loss, each unsynced page survives or not at random, and so do the unsynced
 * directory changes, because the operating system writes in any order.
 */
public final class PowerLossDisk implements LogSyncer.FsyncTarget {
  private static final String LOG = "*.log";
  private static final String ALL_BUT_LOG = "*[!g]";
  private static final int PAGE_BYTES = 4096;

  /**
   * Length of the segment header fields (version, number and first index) that distinguish a
   * recreated segment from an old one with the same name.
   */
  private static final int IDENTITY_BYTES = 20;

  private final Path live;
  private final Path copy;
  private final SegmentFileSyncer disk;
  private boolean trackingSyncs;
  private boolean hasCompleteCopy;
  private boolean powerLost;
  private volatile long stallMillis;

  PowerLossDisk(Path live) {
    this.live = live;
    this.copy = live.resolveSibling(live.getFileName() + ".synced");
    this.disk = new SegmentFileSyncer(live, LogFiles.PREFIX, new CopyOnSync());
  }

  /** Simulates a sync by copying the file to the directory that survives a power loss. */
  private final class CopyOnSync implements SegmentFileSyncer.FsyncOperations {
    @Override
    public void syncFile(Path file) throws IOException {
      if (trackingSyncs) {
        copyIfExists(file);
      }
    }

    @Override
    public void syncDirectory(Path directory) throws IOException {
      if (trackingSyncs) {
        for (String name : list(copy, LOG)) {
          if (Files.notExists(live.resolve(name))) {
            Files.delete(copy.resolve(name));
          }
        }
      }
    }
  }

  @Override
  public synchronized void sync() throws IOException {
    long stall = stallMillis;
    if (stall > 0) {
      stallMillis = 0;
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(stall));
    }
    if (powerLost) {
      throw new IOException("no power");
    }
    disk.sync();
  }

  @Override
  public synchronized void beforeTruncation() throws IOException {
    disk.beforeTruncation();
  }

  /** Delays the next sync by the given time. */
  void stall(long millis) {
    stallMillis = millis;
  }

  /**
   * Starts copying files on each sync. All existing segments are copied first, because they may
   * have reached the disk without a sync.
   */
  synchronized void startTrackingSyncs() throws IOException {
    if (!trackingSyncs) {
      Files.createDirectories(copy);
      trackingSyncs = true;
      // An ordinary sync would fail while a received snapshot replaces all segments. The member
      // excludes its own syncs during that time, but not this thread.
      CopyOnSync operations = new CopyOnSync();
      for (String name : list(live, LOG)) {
        operations.syncFile(live.resolve(name));
      }
      operations.syncDirectory(live);
      disk.beforeTruncation();
      hasCompleteCopy = true;
    }
  }

  /**
   * Makes all further syncs fail. Returns false and does nothing if syncs were not being tracked.
   */
  synchronized boolean cutPower() {
    powerLost = hasCompleteCopy;
    return hasCompleteCopy;
  }

  /**
   * Replaces the stopped member's directory with the synced data plus a random part of the unsynced
   * data. Files other than log segments are kept intact, because they are synced when written.
   */
  synchronized void restoreAfterPowerLoss(Random random) throws IOException {
    for (String name : list(live, ALL_BUT_LOG)) {
      copyIfExists(live.resolve(name));
    }
    for (String name : list(copy, ALL_BUT_LOG)) {
      if (Files.notExists(live.resolve(name))) {
        Files.delete(copy.resolve(name));
      }
    }
    Set<String> logs = list(copy, LOG);
    logs.addAll(list(live, LOG));
    boolean directoryChangesSurvive = random.nextBoolean();
    for (String name : logs) {
      mergeUnsyncedPages(copy.resolve(name), live.resolve(name), directoryChangesSurvive, random);
    }
    delete(live);
    Files.move(copy, live);
  }

  /**
   * Computes a segment's content after a power loss. File creations and deletions survive all
   * together or not at all, while each unsynced page survives independently.
   */
  private static void mergeUnsyncedPages(
      Path synced, Path written, boolean directoryChangesSurvive, Random random)
      throws IOException {
    byte[] then = read(synced);
    byte[] now = read(written);
    boolean same = Arrays.equals(then, 0, IDENTITY_BYTES, now, 0, IDENTITY_BYTES);
    if (!same && !directoryChangesSurvive) {
      return;
    }
    if (Files.notExists(written)) {
      Files.delete(synced);
      return;
    }
    byte[] mixed = same ? then : new byte[now.length];
    for (int at = 0; at < now.length; at += PAGE_BYTES) {
      if (random.nextBoolean()) {
        System.arraycopy(now, at, mixed, at, Math.min(PAGE_BYTES, now.length - at));
      }
    }
    Files.write(synced, mixed);
  }

  private static byte[] read(Path file) throws IOException {
    return Files.exists(file) ? Files.readAllBytes(file) : new byte[IDENTITY_BYTES];
  }

  private void copyIfExists(Path file) throws IOException {
    try {
      Files.copy(file, copy.resolve(file.getFileName()), StandardCopyOption.REPLACE_EXISTING);
    } catch (NoSuchFileException e) {
      // Compaction has deleted the file in the meantime, and a snapshot covers its entries.
    }
  }

  private static Set<String> list(Path directory, String glob) throws IOException {
    Set<String> names = new TreeSet<>();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, glob)) {
      for (Path file : files) {
        names.add(file.getFileName().toString());
      }
    }
    return names;
  }

  static void delete(Path directory) throws IOException {
    if (Files.notExists(directory)) {
      return;
    }
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory)) {
      for (Path file : files) {
        Files.delete(file);
      }
    }
    Files.delete(directory);
  }
}
