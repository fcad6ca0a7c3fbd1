package io.ssyncd.data.disk;

import io.ssyncd.data.DatasetException;
import io.ssyncd.log.io.MountInfo;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;

/**
 * Reads this process's mount table. Mount boundaries matter because files cannot be renamed across
 * them.
 */
final class ProcMountInfoReader {
  private ProcMountInfoReader() {}

  /**
   * Returns the mount point of the file system that contains a directory, with a trailing slash.
   */
  static String mountPointContaining(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      throw DatasetException.refused(directory + " does not exist. Check that its disk is mounted");
    }
    String real = directory.toRealPath() + "/";
    return MountInfo.readOwn().stream()
        .map(mount -> mount.mountPoint() + "/")
        .filter(real::startsWith)
        .max(Comparator.comparingInt(String::length))
        .orElse("/");
  }

  /**
   * Returns the mount points at and below a path, which need not exist. If the path itself is a
   * symbolic link, it is not followed.
   */
  static List<String> mountPointsWithin(Path path) throws IOException {
    String top = resolveSymlinksInParentPath(path) + "/";
    return MountInfo.readOwn().stream()
        .map(MountInfo::mountPoint)
        .filter(point -> (point + "/").startsWith(top))
        .distinct()
        .toList();
  }

  /**
   * Returns the path as it appears in mount tables, with the symbolic links in its parent resolved.
   */
  static Path resolveSymlinksInParentPath(Path path) throws IOException {
    Path parent = path.getParent();
    try {
      return parent == null ? path : parent.toRealPath().resolve(path.getFileName());
    } catch (NoSuchFileException missingParent) {
      return path;
    }
  }

  /**
   * Resolves all symbolic links in a path from a mount or export table. Returns the path unchanged
   * if it does not exist for this process.
   */
  static String resolveAllLinks(String path) throws IOException {
    File file = new File(path);
    return file.exists() ? file.getCanonicalPath() : path;
  }

  /**
   * Returns whether mounts made by this process would be invisible to the host, as in a systemd
   * sandbox.
   */
  static boolean areMountsHiddenFromHost() throws IOException {
    return Files.isReadable(Path.of("/proc/1/mountinfo"))
        && areMountsHiddenFromHost(MountInfo.readOwn(), MountInfo.read(Path.of("/proc/1")));
  }

  /**
   * Returns whether mounts made by this process are invisible to the host. That is the case if this
   * process's root mount differs from the host's and has "slave" propagation. Such a mount receives
   * the host's mount events, but sends none back.
   */
  static boolean areMountsHiddenFromHost(List<MountInfo> own, List<MountInfo> host) {
    return own.stream()
        .filter(mount -> mount.mountPoint().equals("/") && !host.contains(mount))
        .flatMap(root -> root.propagation().stream())
        .anyMatch(field -> field.startsWith("master:"));
  }
}
