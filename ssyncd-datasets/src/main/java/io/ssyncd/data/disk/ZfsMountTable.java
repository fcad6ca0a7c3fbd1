package io.ssyncd.data.disk;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The mounts and files that the {@code zfs} program sees.
 *
 * @param process the directory in {@code /proc} of a process in its mount namespace
 */
record ZfsMountTable(Path process) {
  static final ZfsMountTable OWN = new ZfsMountTable(Path.of("/proc/self"));

  /**
   * A line of the table.
   *
   * @param parent the id of the mount that this one covers a directory of
   * @param source for ZFS, the name of the dataset or snapshot
   */
  record Mount(String id, String parent, String point, String source) {
    /** Returns whether this mounts the dataset, one below it, or a snapshot of either. */
    boolean isOf(String dataset) {
      return source.equals(dataset)
          || source.startsWith(dataset + "/")
          || source.startsWith(dataset + "@");
    }
  }

  /** Returns all mounts, oldest first. */
  List<Mount> read() throws IOException {
    return text().lines().map(ZfsMountTable::parse).toList();
  }

  /** Returns an overlay that writes into the dataset or one below it. It prevents no unmount. */
  Optional<String> overlayOn(String dataset) throws IOException {
    List<Mount> own = read().stream().filter(mount -> mount.isOf(dataset)).toList();
    for (KernelUsers.User overlay : KernelUsers.overlays(text())) {
      String upper = Mounts.resolved(overlay.path()) + "/";
      if (own.stream().anyMatch(mount -> upper.startsWith(mount.point() + "/"))) {
        return Optional.of(overlay.name());
      }
    }
    return Optional.empty();
  }

  private String text() throws IOException {
    return new String(Files.readAllBytes(process.resolve("mountinfo")), StandardCharsets.UTF_8);
  }

  /** Returns where this process finds an absolute path of that namespace. */
  Path file(String path) {
    return equals(OWN) ? Path.of(path) : Path.of(process + "/root", path);
  }

  private static Mount parse(String line) {
    String[] fields = line.split(" ", -1);
    String source = line.substring(line.indexOf(" - ") + 3).split(" ", -1)[1];
    return new Mount(fields[0], fields[1], Mounts.mountPoint(line), Mounts.unescape(source));
  }
}
