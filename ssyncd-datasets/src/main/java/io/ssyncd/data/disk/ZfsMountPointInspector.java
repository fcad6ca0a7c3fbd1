package io.ssyncd.data.disk;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import io.ssyncd.data.Dataset;
import io.ssyncd.data.DatasetException;
import io.ssyncd.data.disk.ZfsMountTable.Mount;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Inspects the mount points of a ZFS dataset, for example to find files that mounting would hide.
 * Such files can exist, because OpenZFS mounts over a non-empty directory. The mount table is read
 * once, when this object is created.
 */
final class ZfsMountPointInspector {
  private final Dataset set;
  private final ZfsPool pool;
  private final List<ZfsDatasetInfo> tree;
  private final List<Mount> mounts;
  private final List<MountPoint> points = new ArrayList<>();

  /** The path at which a dataset is mounted on the leader, with symbolic links resolved. */
  private record MountPoint(ZfsDatasetInfo dataset, Path path) {}

  /** Determines the mount points of the replica, or of the live dataset if there is no replica. */
  ZfsMountPointInspector(Dataset set, ZfsPool pool) throws IOException {
    this.set = set;
    this.pool = pool;
    this.tree = pool.listLocalDatasetTree();
    this.mounts = pool.mounts.read();
    String liveParent = ZfsPool.parentDatasetName(pool.live);
    if (tree.isEmpty() || !pool.exists(liveParent)) {
      return;
    }
    Map<String, String> planned =
        new HashMap<>(Map.of(liveParent, pool.getProperty("mountpoint", liveParent)));
    for (ZfsDatasetInfo part : tree) {
      String name = pool.live + part.path();
      String parent = ZfsPool.parentDatasetName(name);
      String point =
          part.localProperties().contains("mountpoint")
              ? part.propertyValue("mountpoint")
              : planned.getOrDefault(parent, "none") + name.substring(parent.length());
      planned.put(name, point);
      if (point.startsWith("/") && !part.propertyValue("canmount").equals("off")) {
        points.add(new MountPoint(part, resolveLinks(Path.of(point))));
      }
    }
  }

  /** Returns the mount points that contain local files which mounting the dataset would hide. */
  List<String> mountPointsWithStrayFiles() throws IOException {
    List<String> strays = new ArrayList<>();
    for (MountPoint point : findTopLevelUnusedMountPoints()) {
      if (containsStrayFiles(point, point.path(), toPathAccessibleToThisProcess(point.path()))) {
        strays.add(point.path().toString());
      }
    }
    return strays.stream().distinct().toList();
  }

  /**
   * Returns the problems that would prevent mounting the dataset on this host, or an empty list if
   * there are none.
   */
  List<String> findReasonsDatasetCannotBeMounted() throws IOException {
    List<String> obstacles = new ArrayList<>();
    String liveParent = ZfsPool.parentDatasetName(pool.live);
    if (!pool.exists(liveParent)) {
      obstacles.add(liveParent + " does not exist");
    } else if (!tree.isEmpty()
        && points.isEmpty()
        && !tree.get(0).localProperties().contains("mountpoint")) {
      obstacles.add(
          "the dataset could not be mounted on this member, because its ZFS parent "
              + liveParent
              + " has no mount point");
    }
    tree.stream()
        .filter(part -> part.propertyValue("keystatus").equals("unavailable"))
        .findFirst()
        .ifPresent(
            part -> obstacles.add("the encryption key of " + part.name() + " is not loaded"));
    for (MountPoint point : findTopLevelUnusedMountPoints()) {
      if (!Files.exists(toPathAccessibleToThisProcess(point.path()), NOFOLLOW_LINKS)) {
        Path existing = point.path();
        while (!Files.exists(toPathAccessibleToThisProcess(existing), NOFOLLOW_LINKS)
            && existing.getParent() != null) {
          existing = existing.getParent();
        }
        if (!Files.isDirectory(toPathAccessibleToThisProcess(existing))
            || !Files.isWritable(toPathAccessibleToThisProcess(existing))) {
          obstacles.add(
              point.path() + " cannot be created, because " + existing + " is not writable");
        }
      }
    }
    obstacles.addAll(explainWhyFilesCannotBeMoved(mountPointsWithStrayFiles()));
    return obstacles;
  }

  /**
   * Moves the local files that mounting the dataset would hide into a preserved copy. Throws with
   * {@link DatasetException.FailureReason#REFUSED} if any of them cannot be moved.
   */
  void moveStrayFilesToPreservedCopy(long epoch) throws IOException {
    List<String> strays = mountPointsWithStrayFiles();
    List<String> immovable = explainWhyFilesCannotBeMoved(strays);
    if (!immovable.isEmpty()) {
      throw DatasetException.refused(String.join("; ", immovable));
    }
    for (String stray : strays) {
      new ZfsPreservedCopies(pool).moveFilesToPreservedCopy(stray, epoch);
      // Create an empty directory in place of the moved one. The configured mount point may be a
      // symbolic link to this path, and the link would otherwise dangle.
      Files.createDirectories(toPathAccessibleToThisProcess(Path.of(stray)));
    }
  }

  /** Returns the mount points of other file systems inside the live dataset. */
  List<String> unreplicatedMounts() {
    Set<String> own =
        mounts.stream()
            .filter(mount -> mount.belongsTo(pool.live))
            .map(Mount::id)
            .collect(Collectors.toSet());
    return mounts.stream()
        .filter(mount -> own.contains(mount.parentMountId()) && !own.contains(mount.id()))
        .map(mount -> Path.of(mount.mountPoint()))
        .filter(path -> points.stream().anyMatch(point -> path.startsWith(point.path())))
        .filter(path -> points.stream().noneMatch(point -> isConfiguredAsUnreplicated(point, path)))
        .map(Path::toString)
        .distinct()
        .toList();
  }

  /**
   * Returns the mount points of the dataset and its children that are not currently in use by the
   * writable dataset or its replica. Nested mount points are omitted: of {@code /srv/www} and
   * {@code /srv/www/logs}, only the first can be returned.
   */
  private List<MountPoint> findTopLevelUnusedMountPoints() {
    List<Path> mounted =
        mounts.stream()
            .filter(mount -> mount.belongsTo(pool.live) || mount.belongsTo(pool.replica))
            .map(mount -> Path.of(mount.mountPoint()))
            .toList();
    return points.stream()
        .filter(point -> mounted.stream().noneMatch(point.path()::startsWith))
        .filter(
            point ->
                points.stream()
                    .map(MountPoint::path)
                    .noneMatch(
                        other -> point.path().startsWith(other) && !point.path().equals(other)))
        .toList();
  }

  private List<String> explainWhyFilesCannotBeMoved(List<String> mountPointsWithStrayFiles) {
    List<String> reasons = new ArrayList<>();
    for (String stray : mountPointsWithStrayFiles) {
      Path parent = Path.of(stray).getParent();
      if (parent == null || mounts.stream().anyMatch(mount -> mount.mountPoint().equals(stray))) {
        reasons.add("another non-empty file system is mounted at " + stray);
      } else if (!Files.isWritable(toPathAccessibleToThisProcess(parent))
          || (Files.exists(toPathAccessibleToThisProcess(Path.of(stray)))
              && !Files.isWritable(toPathAccessibleToThisProcess(Path.of(stray))))) {
        reasons.add(
            "the files in "
                + stray
                + " cannot be moved, because the directory is read-only or immutable");
      }
    }
    return reasons;
  }

  /**
   * Returns whether a directory tree contains any file. Empty directories do not count, because
   * packages and earlier mounts leave them behind.
   */
  private boolean containsStrayFiles(
      MountPoint point, Path pathInZfsNamespace, Path locallyAccessiblePath) throws IOException {
    if (!Files.isDirectory(locallyAccessiblePath, NOFOLLOW_LINKS)) {
      return Files.exists(locallyAccessiblePath, NOFOLLOW_LINKS);
    }
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(locallyAccessiblePath)) {
      for (Path entry : entries) {
        Path below = pathInZfsNamespace.resolve(entry.getFileName());
        if (!isConfiguredAsUnreplicated(point, below) && containsStrayFiles(point, below, entry)) {
          return true;
        }
      }
      return false;
    } catch (NoSuchFileException removedMeanwhile) {
      return false;
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
  }

  /**
   * Returns whether the configuration lists a path as unreplicated. The configuration names a path
   * in a child dataset by the child's relative ZFS name, not by its mount point. For example, if
   * the child {@code logs} is mounted at {@code /var/log/www}, then {@code /var/log/www/tmp} is
   * listed as {@code logs/tmp}.
   */
  private boolean isConfiguredAsUnreplicated(MountPoint point, Path path) {
    return path.startsWith(point.path())
        && set.isConfiguredAsUnreplicated(
            "", point.dataset().path() + "/" + point.path().relativize(path));
  }

  private Path toPathAccessibleToThisProcess(Path path) {
    return pool.mounts.toPathAccessibleToThisProcess(path.toString());
  }

  /**
   * Resolves the symbolic links in a path that need not exist, because the mount table contains
   * resolved paths.
   */
  private static Path resolveLinks(Path path) throws IOException {
    Path parent = path.getParent();
    return Files.exists(path) || parent == null
        ? path.toRealPath()
        : resolveLinks(parent).resolve(path.getFileName());
  }
}
