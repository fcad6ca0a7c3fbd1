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
    return new String(Files.readAllBytes(Path.of("/proc/self/mountinfo")), StandardCharsets.UTF_8)
        .lines()
        .map(line -> line.split(" ", -1)[4].translateEscapes() + "/")
        .filter(real::startsWith)
        .max(Comparator.comparingInt(String::length))
        .orElse("/");
  }
}
