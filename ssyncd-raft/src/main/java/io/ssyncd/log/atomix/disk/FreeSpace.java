package io.ssyncd.log.atomix.disk;

import io.ssyncd.log.Audience;
import io.ssyncd.log.space.DiskReserve;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;

/**
 * Compares the free space on the log's disk with the required minimum. The log pauses before the
 * disk is full, so that a leader can still hand over.
 *
 * @param minFreeBytes the free space below which the log pauses
 * @param audience the readers of the description
 */
public record FreeSpace(Path directory, long minFreeBytes, Audience audience) {
  private static final long MIB = 1024 * 1024;

  public FreeSpace(Path directory, long minFreeBytes) {
    this(directory, minFreeBytes, Audience.OPERATOR);
  }

  public enum FreeSpaceLevel {
    ENOUGH,
    /** The free space outside the reserve is below twice the minimum, which raises a warning. */
    LOW,
    /** The free space is below the minimum, so the log must pause. */
    BELOW_MINIMUM
  }

  /**
   * The result of one free space check.
   *
   * @param freeBytes the free space available to this user, plus the {@link DiskReserve}
   */
  public record Measurement(FreeSpaceLevel level, long freeBytes) {}

  /** Returns the free space at which a paused log resumes. The margin keeps it from flapping. */
  public long resumeBytes() {
    return minFreeBytes + minFreeBytes / 4;
  }

  public String describeResumeBytes() {
    return (resumeBytes() + MIB - 1) / MIB + " MiB";
  }

  /** Returns whether the level is {@code ENOUGH}, with one system call. False after an error. */
  public boolean isEnough() {
    long bytes = directory.toFile().getUsableSpace();
    return bytes > 0 && classifyFreeBytes(bytes, 0) == FreeSpaceLevel.ENOUGH;
  }

  /** Queries the free space. The call may be slow on a network file system. */
  public Measurement measure() throws IOException {
    // Use File.getUsableSpace, because FileStore needs the mount point in /proc/mounts and
    // therefore fails in a chroot. getUsableSpace returns 0 both for a full disk and on errors.
    // After a 0, check that the directory exists.
    long bytes = directory.toFile().getUsableSpace();
    if (bytes == 0 && !Files.isDirectory(directory)) {
      throw new NotDirectoryException(directory.toString());
    }
    long reserved = new DiskReserve(directory).bytes();
    return new Measurement(classifyFreeBytes(bytes, reserved), bytes + reserved);
  }

  private FreeSpaceLevel classifyFreeBytes(long bytes, long reserved) {
    if (bytes + reserved < minFreeBytes) {
      return FreeSpaceLevel.BELOW_MINIMUM;
    }
    return bytes / 2 < minFreeBytes ? FreeSpaceLevel.LOW : FreeSpaceLevel.ENOUGH;
  }

  public String describeFreeAndRequiredSpace(long freeBytes) {
    if (freeBytes == 0 && directory.toFile().getTotalSpace() == 0) {
      return "the file system of "
          + directory
          + " is not supported (like ramfs, it reports no size; use another one)";
    }
    long reserved = Math.min(freeBytes, new DiskReserve(directory).bytes());
    return String.format(
        "the disk of %s has %d MiB free%s, and the required minimum%s is %d MiB",
        directory,
        (freeBytes - reserved) / MIB,
        reserved == 0 ? "" : " plus " + reserved / MIB + " MiB in the Raft log's reserve",
        audience.choose(" (cluster.min-free)", ""),
        (minFreeBytes + MIB - 1) / MIB);
  }
}
