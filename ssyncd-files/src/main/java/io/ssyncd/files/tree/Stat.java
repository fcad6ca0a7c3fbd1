package io.ssyncd.files.tree;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/**
 * The result of lstat(2) for a file. Every edit changes this value, because the ctime, unlike the
 * modification time, cannot be set back.
 */
record Stat(
    long size, long modifiedNanos, long changedNanos, long inode, int mode, int uid, int gid) {
  private static final int KIND = 0170000;
  static final int FILE = 0100000;
  static final int DIRECTORY = 0040000;
  static final int LINK = 0120000;
  static final int SOCKET = 0140000;
  static final int PIPE = 0010000;

  static final long NANOS = 1_000_000;

  /** An upper bound for the granularity of the kernel's file timestamps. */
  private static final long TICK_MS = 50;

  static Stat of(Path file) throws IOException {
    Map<String, Object> all =
        Files.readAttributes(
            file, "unix:size,lastModifiedTime,ctime,ino,mode,uid,gid", LinkOption.NOFOLLOW_LINKS);
    return new Stat(
        (long) of(all, "size"),
        nanos(of(all, "lastModifiedTime")),
        nanos(of(all, "ctime")),
        (long) of(all, "ino"),
        (int) of(all, "mode"),
        (int) of(all, "uid"),
        (int) of(all, "gid"));
  }

  private static Object of(Map<String, Object> all, String name) {
    return Objects.requireNonNull(all.get(name), name);
  }

  private static long nanos(Object time) {
    return ((FileTime) time).to(TimeUnit.NANOSECONDS);
  }

  int kind() {
    return mode & KIND;
  }

  int permissions() {
    return mode & 0777;
  }

  /** Returns whether a directory has the sticky bit and is writable by its group or by others. */
  boolean needsStickyBit() {
    return (mode & 01000) != 0 && (mode & 0022) != 0;
  }

  long modifiedMs() {
    return Math.floorDiv(modifiedNanos, NANOS);
  }

  /**
   * Returns whether any later edit is certain to change the ctime. Two edits within one kernel
   * clock tick may get the same timestamp.
   */
  boolean isSettled(long nowMs) {
    return TimeUnit.NANOSECONDS.toMillis(changedNanos) + TICK_MS < nowMs;
  }
}
