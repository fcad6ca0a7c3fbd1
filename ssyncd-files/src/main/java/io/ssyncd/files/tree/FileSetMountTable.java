package io.ssyncd.files.tree;

import io.ssyncd.log.io.MountInfo;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Reads the mounts above and below a directory from {@code /proc/self/mountinfo}. Files cannot be
 * renamed across a mount point, even within one file system.
 */
public final class FileSetMountTable {
  private FileSetMountTable() {}

  /**
   * Returns the mount points below a directory, as relative paths.
   *
   * @param directory a path without symbolic links
   */
  public static Set<String> mountPointsBelow(Path directory) throws IOException {
    String above = directory + "/";
    return MountInfo.readOwn().stream()
        .map(MountInfo::mountPoint)
        .filter(point -> point.startsWith(above))
        .map(point -> point.substring(above.length()))
        .collect(Collectors.toUnmodifiableSet());
  }

  /**
   * Returns the "root" field of mountinfo for each mount at or above a directory. That field names
   * the part of the file system that is mounted: {@code /} for the entire file system, or a
   * subdirectory for a bind mount of that subdirectory.
   *
   * @param directory a path without symbolic links
   */
  static List<String> sourcePathsOfEnclosingMounts(Path directory) throws IOException {
    return MountInfo.readOwn().stream()
        .filter(mount -> (directory + "/").startsWith(mount.mountPoint() + "/"))
        .map(MountInfo::escapedRoot)
        .toList();
  }
}
