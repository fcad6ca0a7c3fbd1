package io.ssyncd.data.disk;

import io.ssyncd.data.DataException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;

/** The mounts of this process. Nothing can be renamed from one into another. */
final class Mounts {
  private Mounts() {}

  /** The mount point that a directory is in. */
  static String of(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      throw DataException.refused(directory + " does not exist: is its disk mounted?");
    }
    String real = directory.toRealPath() + "/";
    return list("self")
        .lines()
        .map(line -> line.split(" ", -1)[4].translateEscapes() + "/")
        .filter(real::startsWith)
        .max(Comparator.comparingInt(String::length))
        .orElse("/");
  }

  /** Whether the host would not see what this process mounts, as in systemd's sandbox. */
  static boolean areHidden() throws IOException {
    return Files.isReadable(Path.of("/proc/1/mountinfo")) && areHidden(list("self"), list("1"));
  }

  /**
   * Its root is then another mount than the host's, and takes mounts from that without giving any.
   */
  static boolean areHidden(String own, String host) {
    return own.lines()
        .filter(line -> line.split(" ", -1)[4].equals("/"))
        .anyMatch(root -> root.contains(" master:") && host.lines().noneMatch(root::equals));
  }

  private static String list(String process) throws IOException {
    return new String(
        Files.readAllBytes(Path.of("/proc", process, "mountinfo")), StandardCharsets.UTF_8);
  }
}
