package io.ssyncd.data.disk;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import io.ssyncd.data.GenerationName;
import io.ssyncd.data.disk.ZfsMountTable.Mount;
import io.ssyncd.data.disk.ZfsPart.Mark;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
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
 * Creates, lists and drops the preserved copies of a ZFS dataset. A preserved copy such as {@code
 * www.lost-7} is one of:
 *
 * <ul>
 *   <li>a dataset in {@code copies}, with its descendants;
 *   <li>an empty dataset there, whose property {@code ssyncd:files} names a directory that
 *       obstructed a mount, such as {@code /srv/.www.lost-7};
 *   <li>snapshots of the dataset itself, renamed to {@code @www.lost-7}.
 * </ul>
 */
final class ZfsAside {
  private static final String FILES = "ssyncd:files";
  private static final Logger log = LoggerFactory.getLogger(ZfsAside.class);

  private final ZfsPool pool;
  private final Program zfs;

  ZfsAside(ZfsPool pool) {
    this.pool = pool;
    this.zfs = pool.zfs;
  }

  /**
   * Returns the names of the preserved copies, which {@link #drop} accepts. Omits removed child
   * datasets that snapshot retention will delete.
   */
  List<String> names() throws IOException {
    List<String> names = new ArrayList<>();
    for (String name : pool.takenNames()) {
      if (pool.aside.matches(name)
          && !(pool.aside.isGone(name)
              && ZfsPruning.isAllOurs(pool.tree(pool.copies + "/" + name)))) {
        names.add(name);
      }
    }
    return names;
  }

  /**
   * Renames a generation's snapshots to a preserved copy, so that ssyncd no longer manages them.
   * The top dataset's snapshot is renamed last.
   */
  void keepSnapshots(List<ZfsPart> tree, GenerationName name, DeletionProof failed)
      throws IOException {
    String item = pool.aside.lost(name.epoch(), pool.takenNames());
    log.warn(
        "{}. ssyncd keeps this data as the preserved copy {}, which ssyncdctl data lists.",
        failed,
        item);
    for (int i = tree.size() - 1; i >= 0; i--) {
      ZfsPart part = tree.get(i);
      if (part.snapshot(name).isPresent()) {
        zfs.run("rename", part.at(name), part.name() + "@" + item);
      }
    }
  }

  /**
   * Preserves a directory or file by renaming it within its parent directory, which needs no
   * copying and no space.
   */
  void keepFiles(String path, long epoch) throws IOException {
    List<String> taken = new ArrayList<>(pool.takenNames());
    String item = null;
    for (String name :
        taken) { // Reuse the entry of an earlier attempt that was interrupted before the rename.
      if (pool.aside.matches(name)
          && files(name).equals(Optional.of(beside(path, name)))
          && !exists(beside(path, name))) {
        item = name;
      }
    }
    if (item == null) {
      for (item = pool.aside.lost(epoch, taken);
          exists(beside(path, item));
          item = pool.aside.lost(epoch, taken)) {
        taken.add(item);
      }
      // Create the marker dataset before the move, so that a crash cannot leave the files
      // unreported.
      zfs.run("create", "-o", FILES + "=" + beside(path, item), pool.copies + "/" + item);
    }
    Files.move(
        pool.mounts.file(path),
        pool.mounts.file(beside(path, item)),
        StandardCopyOption.ATOMIC_MOVE);
    log.warn(
        "The mount point {} was not empty. Its files are preserved in {}.",
        path,
        beside(path, item));
  }

  /** Destroys a preserved copy, and returns the names of its datasets, snapshots and directory. */
  List<String> drop(String name, boolean dryRun) throws IOException {
    pool.listAnew();
    DeletionProof proof = DeletionProof.dropped(pool.aside, name);
    proof.require();
    String top = pool.copies + "/" + name;
    List<String> all = new ArrayList<>();
    for (ZfsPart part : pool.tree(top)) {
      all.add(part.name());
      part.snapshots().forEach(each -> all.add(each.name()));
    }
    boolean isDataset = !all.isEmpty();
    List<String> snapshots =
        pool.set().stream()
            .flatMap(part -> part.snapshots().stream())
            .map(Mark::name)
            .filter(each -> each.endsWith("@" + name))
            .sorted(Comparator.comparingInt(String::length).reversed())
            .toList();
    all.addAll(snapshots);
    Optional<String> files = files(name).filter(this::exists);
    if (files.isPresent()) {
      all.add(files.get());
      for (Mount mount : pool.mounts.read()) {
        proof =
            proof.unless(
                Path.of(mount.point()).startsWith(files.get()),
                "a file system is mounted at " + mount.point());
      }
      proof.require();
    }
    if (dryRun) {
      return all;
    }
    if (files.isPresent()) {
      deleteTree(pool.mounts.file(files.get()));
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
   * Returns the directory that belongs to a preserved copy, if any. The property is ignored unless
   * the directory is named after the copy.
   */
  private Optional<String> files(String name) throws IOException {
    String dataset = pool.copies + "/" + name;
    return pool.exists(dataset)
        ? Optional.of(pool.get(FILES, dataset))
            .filter(path -> path.startsWith("/") && path.endsWith("/." + name))
        : Optional.empty();
  }

  private boolean exists(String path) {
    return Files.exists(pool.mounts.file(path), NOFOLLOW_LINKS);
  }

  private static String beside(String path, String item) {
    return Path.of(path).resolveSibling("." + item).toString();
  }

  /**
   * Deletes a directory recursively without following symbolic links. Entries are streamed, because
   * there can be millions.
   */
  private static void deleteTree(Path top) throws IOException {
    if (Files.isDirectory(top, NOFOLLOW_LINKS)) {
      try (DirectoryStream<Path> entries = Files.newDirectoryStream(top)) {
        for (Path entry : entries) {
          deleteTree(entry);
        }
      } catch (DirectoryIteratorException e) {
        throw e.getCause();
      }
    }
    Files.delete(top);
  }
}
