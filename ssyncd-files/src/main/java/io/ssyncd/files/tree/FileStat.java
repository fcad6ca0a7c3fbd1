package io.ssyncd.files.tree;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The result of lstat(2) for a file. Every edit changes this value, because the ctime, unlike the
 * modification time, cannot be set back.
 */
record FileStat(
    long size, long modifiedNanos, long changedNanos, long inode, int mode, int uid, int gid) {
  private static final int FILE_TYPE_MASK = 0170000;
  static final int FILE = 0100000;
  static final int DIRECTORY = 0040000;
  static final int LINK = 0120000;
  static final int SOCKET = 0140000;
  static final int PIPE = 0010000;

  static final long NANOS_PER_MS = 1_000_000;

  /** An upper bound for the granularity of the kernel's file timestamps. */
  private static final long TICK_MS = 50;

  static FileStat of(Path file) throws IOException {
    Map<String, Object> all =
        Files.readAttributes(
            file, "unix:size,lastModifiedTime,ctime,ino,mode,uid,gid", LinkOption.NOFOLLOW_LINKS);
    return new FileStat(
        (long) requireAttribute(all, "size"),
        toNanos(requireAttribute(all, "lastModifiedTime")),
        toNanos(requireAttribute(all, "ctime")),
        (long) requireAttribute(all, "ino"),
        (int) requireAttribute(all, "mode"),
        (int) requireAttribute(all, "uid"),
        (int) requireAttribute(all, "gid"));
  }

  /** Returns null if the file does not exist. */
  static @Nullable FileStat ofOrNull(Path file) throws IOException {
    try {
      return of(file);
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  private static Object requireAttribute(Map<String, Object> all, String name) {
    return Objects.requireNonNull(all.get(name), name);
  }

  private static long toNanos(Object time) {
    return ((FileTime) time).to(TimeUnit.NANOSECONDS);
  }

  int fileType() {
    return mode & FILE_TYPE_MASK;
  }

  int permissions() {
    return mode & 0777;
  }

  boolean isSetuidOrSetgid() {
    return (mode & 06000) != 0;
  }

  int stickyBit() {
    return mode & 01000;
  }

  boolean isStickyAndWritableByNonOwners() {
    return stickyBit() != 0 && (mode & 0022) != 0;
  }

  long modifiedMs() {
    return Math.floorDiv(modifiedNanos, NANOS_PER_MS);
  }

  /**
   * Returns whether this file's ctime is more than one kernel clock tick old. Only then is a
   * further edit certain to change the ctime, because two edits within one tick may get the same
   * timestamp.
   */
  boolean isCtimeOlderThanOneClockTick(long nowMs) {
    return TimeUnit.NANOSECONDS.toMillis(changedNanos) + TICK_MS < nowMs;
  }
}
