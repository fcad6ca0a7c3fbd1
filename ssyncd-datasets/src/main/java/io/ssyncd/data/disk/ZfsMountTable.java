package io.ssyncd.data.disk;

import io.ssyncd.log.io.MountInfo;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Gives access to the mount table and the files of the mount namespace in which the {@code zfs}
 * command runs.
 *
 * @param procDirectory the {@code /proc} directory of a process in that namespace
 */
record ZfsMountTable(Path procDirectory) {
  static final ZfsMountTable CURRENT_PROCESS = new ZfsMountTable(Path.of("/proc/self"));

  /**
   * One line of the mount table.
   *
   * @param source for ZFS, the name of the dataset or snapshot
   */
  record Mount(String id, String parentMountId, String mountPoint, String source) {
    /**
     * Returns whether the mount's source is the given dataset, a descendant, or a snapshot of
     * either.
     */
    boolean belongsTo(String dataset) {
      return source.equals(dataset)
          || source.startsWith(dataset + "/")
          || source.startsWith(dataset + "@");
    }
  }

  /** Returns all mounts, oldest first. */
  List<Mount> read() throws IOException {
    return MountInfo.read(procDirectory).stream()
        .map(each -> new Mount(each.id(), each.parentId(), each.mountPoint(), each.source()))
        .toList();
  }

  /**
   * Returns an overlay mount that writes into the dataset or a descendant, if any. This check is
   * needed because unmounting the dataset succeeds even while such an overlay is using it.
   */
  Optional<String> findOverlayMountWritingToDataset(String dataset) throws IOException {
    List<Mount> own = read().stream().filter(mount -> mount.belongsTo(dataset)).toList();
    for (InKernelWriterFinder.KernelFileWriter overlay :
        InKernelWriterFinder.findOverlays(MountInfo.read(procDirectory))) {
      String upper = ProcMountInfoReader.resolveAllLinks(overlay.path()) + "/";
      if (own.stream().anyMatch(mount -> upper.startsWith(mount.mountPoint() + "/"))) {
        return Optional.of(overlay.name());
      }
    }
    return Optional.empty();
  }

  /**
   * Translates an absolute path in the mount namespace of the {@code zfs} command into a path that
   * this process can access.
   */
  Path toPathAccessibleToThisProcess(String path) {
    return equals(CURRENT_PROCESS) ? Path.of(path) : Path.of(procDirectory + "/root", path);
  }
}
