package io.ssyncd.data.disk;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import io.ssyncd.data.GenerationName;
import io.ssyncd.data.disk.ZfsDatasetInfo.SnapshotOrBookmark;
import io.ssyncd.data.disk.ZfsMountTable.Mount;
import io.ssyncd.log.file.OwnFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates, lists and destroys the preserved copies of a ZFS dataset. A preserved copy is data that
 * ssyncd keeps for the operator instead of destroying it. A copy named {@code www.lost-7} has one
 * of three forms:
 *
 * <ul>
 *   <li>A dataset with its descendants. It is stored below {@link ZfsPool#copies}, the parent
 *       dataset of all replicas.
 *   <li>A directory that was moved away from a mount point, for example to {@code
 *       /srv/.www.lost-7}. An empty dataset below {@link ZfsPool#copies} records the new path in
 *       its property {@code ssyncd:files}.
 *   <li>Snapshots of the replicated dataset itself, renamed to {@code @www.lost-7}.
 * </ul>
 *
 * <p>Files that a parent dataset has under a child's mount point are not treated as stray. They are
 * replicated with the parent, without a warning.
 */
final class ZfsPreservedCopies {
  private static final String FILES_PROPERTY = "ssyncd:files";
  private static final Logger log = LoggerFactory.getLogger(ZfsPreservedCopies.class);

  private final ZfsPool pool;
  private final ZfsOrBtrfsCommandRunner zfs;

  ZfsPreservedCopies(ZfsPool pool) {
    this.pool = pool;
    this.zfs = pool.zfs;
  }

  /**
   * Returns the names of the copies that are kept for the operator, in the form that {@link
   * #destroyPreservedCopy} accepts. Child datasets that were deleted on the leader are omitted if
   * ssyncd will prune them automatically.
   */
  List<String> listPreservedCopyNames() throws IOException {
    List<String> names = new ArrayList<>();
    for (String name : pool.preservedCopyNamesInUse()) {
      if (pool.copyNames.isPreservedCopyName(name)
          && !(pool.copyNames.isCopyOfRemovedChildDataset(name)
              && ZfsSnapshotPruner.haveOnlySsyncdSnapshots(
                  pool.listTree(pool.copies + "/" + name)))) {
        names.add(name);
      }
    }
    return names;
  }

  /**
   * Keeps a recursive snapshot for the operator, by renaming it to a name such as
   * {@code @www.lost-7}. ssyncd neither replicates nor prunes snapshots with such names. The
   * snapshot is renamed on the child datasets first, and on the top-level dataset last.
   */
  void preserveSnapshots(
      List<ZfsDatasetInfo> tree, GenerationName name, DeletionSafetyProof failedSafetyCheck)
      throws IOException {
    String copyName =
        pool.copyNames.nameForUnreplicatedData(name.epoch(), pool.preservedCopyNamesInUse());
    log.warn(
        "{}. ssyncd keeps this data as the preserved copy {}, which ssyncdctl data lists.",
        failedSafetyCheck,
        copyName);
    for (int i = tree.size() - 1; i >= 0; i--) {
      ZfsDatasetInfo part = tree.get(i);
      if (part.snapshot(name).isPresent()) {
        zfs.run("rename", part.snapshotName(name), part.name() + "@" + copyName);
      }
    }
  }

  /**
   * Preserves a directory or file by renaming it within its parent directory, which needs no
   * copying and no space.
   */
  void moveFilesToPreservedCopy(String path, long epoch) throws IOException {
    List<String> taken = new ArrayList<>(pool.preservedCopyNamesInUse());
    String copyName = null;
    // An earlier attempt may have stored the files' destination in the ZFS property
    // ssyncd:files (see below), but stopped before moving them. If so, reuse that destination.
    for (String name : taken) {
      if (pool.copyNames.isPreservedCopyName(name)
          && findDirectoryOfPreservedCopy(name)
              .equals(Optional.of(directoryPathForPreservedCopy(path, name)))
          && !exists(directoryPathForPreservedCopy(path, name))) {
        copyName = name;
      }
    }
    if (copyName == null) {
      for (copyName = pool.copyNames.nameForUnreplicatedData(epoch, taken);
          exists(directoryPathForPreservedCopy(path, copyName));
          copyName = pool.copyNames.nameForUnreplicatedData(epoch, taken)) {
        taken.add(copyName);
      }
      // Store the files' destination in the ZFS property ssyncd:files of a new, empty dataset.
      // ssyncd finds moved files only through this property. Setting it before the move ensures
      // that the files are reported to the operator even after a crash.
      zfs.run(
          "create",
          "-o",
          FILES_PROPERTY + "=" + directoryPathForPreservedCopy(path, copyName),
          pool.copies + "/" + copyName);
    }
    Files.move(
        pool.mounts.toPathAccessibleToThisProcess(path),
        pool.mounts.toPathAccessibleToThisProcess(directoryPathForPreservedCopy(path, copyName)),
        StandardCopyOption.ATOMIC_MOVE);
    log.warn(
        "The mount point {} was not empty. Its files are preserved in {}.",
        path,
        directoryPathForPreservedCopy(path, copyName));
  }

  /** Destroys a preserved copy, and returns the names of its datasets, snapshots and directory. */
  List<String> destroyPreservedCopy(String name, boolean dryRun) throws IOException {
    pool.invalidateCache();
    DeletionSafetyProof proof = DeletionSafetyProof.forDropCommand(pool.copyNames, name);
    proof.requireSafeToDelete();
    String top = pool.copies + "/" + name;
    List<String> all = new ArrayList<>();
    for (ZfsDatasetInfo part : pool.listTree(top)) {
      all.add(part.name());
      part.snapshots().forEach(each -> all.add(each.name()));
    }
    boolean isDataset = !all.isEmpty();
    List<String> snapshots =
        pool.listLocalDatasetTree().stream()
            .flatMap(part -> part.snapshots().stream())
            .map(SnapshotOrBookmark::name)
            .filter(each -> each.endsWith("@" + name))
            .sorted(Comparator.comparingInt(String::length).reversed())
            .toList();
    all.addAll(snapshots);
    Optional<String> files = findDirectoryOfPreservedCopy(name).filter(this::exists);
    if (files.isPresent()) {
      all.add(files.get());
      for (Mount mount : pool.mounts.read()) {
        proof =
            proof.forbidDeletionIf(
                Path.of(mount.mountPoint()).startsWith(files.get()),
                "a file system is mounted at " + mount.mountPoint());
      }
      proof.requireSafeToDelete();
    }
    if (dryRun) {
      return all;
    }
    if (files.isPresent()) {
      OwnFiles.deleteRecursively(pool.mounts.toPathAccessibleToThisProcess(files.get()));
    }
    for (String snapshot : snapshots) {
      zfs.destroy(proof, "destroy", snapshot);
    }
    if (isDataset) {
      zfs.destroy(proof, "destroy", "-r", top);
    }
    return all;
  }

  /**
   * Returns the directory to which {@link #moveFilesToPreservedCopy} moved the named copy's files,
   * such as {@code /srv/.www.lost-7} for {@code www.lost-7}. The path comes from the ZFS property
   * {@code ssyncd:files}. Returns empty if the property is unset or does not match the name.
   */
  private Optional<String> findDirectoryOfPreservedCopy(String name) throws IOException {
    String dataset = pool.copies + "/" + name;
    return pool.exists(dataset)
        ? Optional.of(pool.getProperty(FILES_PROPERTY, dataset))
            .filter(path -> path.startsWith("/") && path.endsWith("/." + name))
        : Optional.empty();
  }

  private boolean exists(String path) {
    return Files.exists(pool.mounts.toPathAccessibleToThisProcess(path), NOFOLLOW_LINKS);
  }

  private static String directoryPathForPreservedCopy(String path, String copyName) {
    return Path.of(path).resolveSibling("." + copyName).toString();
  }
}
