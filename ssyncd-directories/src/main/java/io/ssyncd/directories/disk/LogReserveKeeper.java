package io.ssyncd.directories.disk;

import static io.ssyncd.directories.disk.SystemCalls.LIBC;

import io.ssyncd.log.space.DiskReserve;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import jnr.constants.platform.Errno;
import jnr.constants.platform.OpenFlags;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a {@link DiskReserve} while a shared directory is on the Raft log's file system. Uploads
 * would otherwise halt the leader, and then each member that takes over the VIP. Not thread-safe.
 */
public final class LogReserveKeeper implements Runnable {
  private static final Logger log = LoggerFactory.getLogger(LogReserveKeeper.class);

  /** This much stays free, so that a refill does not take back what the log has just released. */
  private static final long HEADROOM_BYTES = 16L << 20;

  /** Covers the log's growth until its compaction, and a snapshot. */
  private static final long GROWTH_BYTES = 416L << 20;

  private static final int AT_FDCWD = -100;

  // From linux/fs.h, for 64-bit hosts.
  private static final long FS_IOC_GETFLAGS = 0x80086601L;
  private static final long FS_IOC_SETFLAGS = 0x40086602L;
  private static final int FS_NOCOW_FL = 0x00800000;

  private final DiskReserve reserve;
  private final List<Path> sharedDirectories;
  private final long minFreeBytes;
  private final long targetBytes;
  private long wantedBytes;
  private boolean failureLogged;
  private boolean copyOnWriteHandled;

  /** The type of the log's file system; empty until the first run. Tests set it. */
  String fileSystem = "";

  /**
   * @param minFreeBytes the free space below which the log halts
   */
  public LogReserveKeeper(Path logDirectory, List<Path> sharedDirectories, long minFreeBytes) {
    this.reserve = new DiskReserve(logDirectory);
    this.sharedDirectories = sharedDirectories;
    this.minFreeBytes = minFreeBytes;
    this.targetBytes = Math.min(minFreeBytes + GROWTH_BYTES, 16L << 30);
  }

  /**
   * Compares sizes, because the subvolumes of btrfs share their space but not their device number.
   * A false match only keeps more space free.
   */
  public static boolean shareSpace(Path one, Path other) {
    return one.toFile().getTotalSpace() == other.toFile().getTotalSpace();
  }

  public static boolean copiesOnWrite(String fileSystem) {
    return fileSystem.endsWith("zfs") || fileSystem.equals("btrfs");
  }

  @Override
  public void run() {
    Path directory = reserve.logDirectory();
    if (!Files.isDirectory(directory)) {
      // Services start before the log is created.
      return;
    }
    try {
      long held = reserve.bytes();
      fileSystem = fileSystem.isEmpty() ? Files.getFileStore(directory).type() : fileSystem;
      // On ZFS, a flush of the log can need new blocks, and cannot be retried. A reserve would
      // count as free space, and so prevent the halt that precedes that failure.
      boolean zfs = fileSystem.endsWith("zfs");
      boolean shares = sharedDirectories.stream().anyMatch(each -> shareSpace(each, directory));
      if (shares && zfs) {
        warnOnce(fileSystem + " needs new blocks for every write");
      }
      if (shares && fileSystem.equals("btrfs") && !copyOnWriteHandled) {
        copyOnWriteHandled = true;
        disableCopyOnWrite(directory);
      }
      if (shares && !zfs) {
        long free = directory.toFile().getUsableSpace();
        // A new reserve takes at most half of the space above the threshold of disk-low. It then
        // takes back whatever a compaction frees.
        wantedBytes =
            Math.min(
                targetBytes,
                Math.max(Math.max(wantedBytes, held), (held + free - 2 * minFreeBytes) / 2));
        for (long missing = Math.min(wantedBytes - held, free - HEADROOM_BYTES);
            missing >= DiskReserve.FILE_BYTES && !Thread.currentThread().isInterrupted();
            missing -= DiskReserve.FILE_BYTES) {
          reserve.grow(LogReserveKeeper::allocate);
        }
      } else if (zfs || sharedDirectories.stream().allMatch(Files::isDirectory)) {
        while (held > 0 && reserve.shrink()) {
          held -= DiskReserve.FILE_BYTES;
        }
      }
    } catch (IOException e) {
      warnOnce(e.getMessage());
    }
  }

  private void warnOnce(@Nullable String cause) {
    if (!failureLogged) {
      failureLogged = true;
      log.warn(
          "Cannot reserve disk space in {} ({}), so a full shared directory can halt the Raft log."
              + " Move data-dir to another file system, or give the directory a quota.",
          reserve.logDirectory(),
          cause);
    }
  }

  /**
   * Does what {@code chattr +C} does, so that new segments are overwritten in place. With
   * copy-on-write, each flush frees a block that an upload can take, which drains the reserve.
   */
  private static void disableCopyOnWrite(Path directory) {
    byte[] path = (directory + "\0").getBytes(StandardCharsets.UTF_8);
    ByteBuffer flags = ByteBuffer.allocate(Long.BYTES).order(ByteOrder.nativeOrder());
    int fd = LIBC.openat(AT_FDCWD, path, OpenFlags.O_CLOEXEC.intValue(), 0);
    try {
      if (fd < 0
          || LIBC.ioctl(fd, FS_IOC_GETFLAGS, flags.array()) < 0
          || LIBC.ioctl(fd, FS_IOC_SETFLAGS, flags.putInt(0, flags.getInt(0) | FS_NOCOW_FL).array())
              < 0) {
        String cause = Errno.valueOf(SystemCalls.errno()).description();
        log.warn(
            "Cannot turn off copy-on-write in {} ({}), so a full disk uses up the Raft log's"
                + " reserve sooner.",
            directory,
            cause);
      }
    } finally {
      LIBC.close(fd);
    }
  }

  /** Writes no data, which would delay the log's flushes. */
  private static void allocate(Path file) throws IOException {
    int flags =
        OpenFlags.O_CREAT.intValue()
            | OpenFlags.O_WRONLY.intValue()
            | OpenFlags.O_CLOEXEC.intValue();
    int fd = LIBC.openat(AT_FDCWD, (file + "\0").getBytes(StandardCharsets.UTF_8), flags, 0600);
    try {
      if (fd < 0 || LIBC.fallocate(fd, 0, 0, DiskReserve.FILE_BYTES) < 0) {
        throw new IOException(Errno.valueOf(SystemCalls.errno()).description());
      }
    } finally {
      LIBC.close(fd);
    }
  }
}
