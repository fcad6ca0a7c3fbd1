package io.ssyncd.data.disk;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import io.ssyncd.data.DataException;
import io.ssyncd.data.Dataset;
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
 * What a host has at the mount points of a set, as of the moment when this object was made. OpenZFS
 * mounts over a directory that is not empty, which would hide its files.
 */
final class ZfsMountPoints {
  private final Dataset set;
  private final ZfsPool pool;
  private final List<ZfsPart> tree;
  private final List<Mount> mounts;
  private final List<Point> points = new ArrayList<>();

  /** Where a part is or would be mounted while the set is live, with links resolved. */
  private record Point(ZfsPart part, Path path) {}

  /** Looks at the copy, or at the live set if there is no copy. */
  ZfsMountPoints(Dataset set, ZfsPool pool) throws IOException {
    this.set = set;
    this.pool = pool;
    this.tree = pool.set();
    this.mounts = pool.mounts.read();
    String above = ZfsPool.parent(pool.live);
    if (tree.isEmpty() || !pool.exists(above)) {
      return;
    }
    Map<String, String> planned = new HashMap<>(Map.of(above, pool.get("mountpoint", above)));
    for (ZfsPart part : tree) {
      String name = pool.live + part.path();
      String parent = ZfsPool.parent(name);
      String point =
          part.own().contains("mountpoint")
              ? part.value("mountpoint")
              : planned.getOrDefault(parent, "none") + name.substring(parent.length());
      planned.put(name, point);
      if (point.startsWith("/") && !part.value("canmount").equals("off")) {
        points.add(new Point(part, real(Path.of(point))));
      }
    }
  }

  /** Returns the mount points that have files which belong to no part of the set. */
  List<String> strays() throws IOException {
    List<String> strays = new ArrayList<>();
    for (Point point : exposed()) {
      if (hasFiles(point, point.path(), file(point.path()))) {
        strays.add(point.path().toString());
      }
    }
    return strays.stream().distinct().toList();
  }

  /** Returns the reasons why the set could not be mounted on this host. */
  List<String> obstacles() throws IOException {
    List<String> obstacles = new ArrayList<>();
    String above = ZfsPool.parent(pool.live);
    if (!pool.exists(above)) {
      obstacles.add(above + " does not exist");
    } else if (!tree.isEmpty() && points.isEmpty() && !tree.get(0).own().contains("mountpoint")) {
      obstacles.add(
          "the dataset could not be mounted on this member, because its ZFS parent "
              + above
              + " has no mount point");
    }
    tree.stream()
        .filter(part -> part.value("keystatus").equals("unavailable"))
        .findFirst()
        .ifPresent(
            part -> obstacles.add("the encryption key of " + part.name() + " is not loaded"));
    for (Point point : exposed()) {
      if (!Files.exists(file(point.path()), NOFOLLOW_LINKS)) {
        Path existing = point.path();
        while (!Files.exists(file(existing), NOFOLLOW_LINKS) && existing.getParent() != null) {
          existing = existing.getParent();
        }
        if (!Files.isDirectory(file(existing)) || !Files.isWritable(file(existing))) {
          obstacles.add(
              point.path() + " cannot be created, because " + existing + " is not writable");
        }
      }
    }
    obstacles.addAll(immovable(strays()));
    return obstacles;
  }

  /** Sets the strays aside. Throws {@link DataException.Reason#REFUSED} if one cannot be moved. */
  void clear(long epoch) throws IOException {
    List<String> strays = strays();
    List<String> immovable = immovable(strays);
    if (!immovable.isEmpty()) {
      throw DataException.refused(String.join("; ", immovable));
    }
    for (String stray : strays) {
      new ZfsAside(pool).keepFiles(stray, epoch);
      Files.createDirectories(file(Path.of(stray))); // The mount point may be a link to it.
    }
  }

  /** Returns the other file systems that are mounted on directories of the live set. */
  List<String> unreplicated() {
    Set<String> own =
        mounts.stream()
            .filter(mount -> mount.isOf(pool.live))
            .map(Mount::id)
            .collect(Collectors.toSet());
    return mounts.stream()
        .filter(mount -> own.contains(mount.parent()) && !own.contains(mount.id()))
        .map(mount -> Path.of(mount.point()))
        .filter(path -> points.stream().anyMatch(point -> path.startsWith(point.path())))
        .filter(path -> points.stream().noneMatch(point -> isKnownUnreplicated(point, path)))
        .map(Path::toString)
        .distinct()
        .toList();
  }

  /** Returns the points that lie in the host's own file systems and where no part is mounted. */
  private List<Point> exposed() {
    List<Path> mounted =
        mounts.stream()
            .filter(mount -> mount.isOf(pool.live) || mount.isOf(pool.copy))
            .map(mount -> Path.of(mount.point()))
            .toList();
    return points.stream()
        .filter(point -> mounted.stream().noneMatch(point.path()::startsWith))
        .filter(
            point ->
                points.stream()
                    .map(Point::path)
                    .noneMatch(
                        other -> point.path().startsWith(other) && !point.path().equals(other)))
        .toList();
  }

  private List<String> immovable(List<String> strays) {
    List<String> reasons = new ArrayList<>();
    for (String stray : strays) {
      Path parent = Path.of(stray).getParent();
      if (parent == null || mounts.stream().anyMatch(mount -> mount.point().equals(stray))) {
        reasons.add("another non-empty file system is mounted at " + stray);
      } else if (!Files.isWritable(file(parent))
          || (Files.exists(file(Path.of(stray))) && !Files.isWritable(file(Path.of(stray))))) {
        reasons.add(
            "the files in "
                + stray
                + " cannot be moved, because the directory is read-only or immutable");
      }
    }
    return reasons;
  }

  /** Packages and earlier mounts leave empty directories, which are not worth a warning. */
  private boolean hasFiles(Point point, Path path, Path file) throws IOException {
    if (!Files.isDirectory(file, NOFOLLOW_LINKS)) {
      return Files.exists(file, NOFOLLOW_LINKS);
    }
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(file)) {
      for (Path entry : entries) {
        Path below = path.resolve(entry.getFileName());
        if (!isKnownUnreplicated(point, below) && hasFiles(point, below, entry)) {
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

  /** A child counts as lying at its path below the set, wherever it is mounted. */
  private boolean isKnownUnreplicated(Point point, Path path) {
    return path.startsWith(point.path())
        && set.isKnownUnreplicated("", point.part().path() + "/" + point.path().relativize(path));
  }

  private Path file(Path path) {
    return pool.mounts.file(path.toString());
  }

  /** A mount follows links, and the mount table has the result. */
  private static Path real(Path path) throws IOException {
    Path parent = path.getParent();
    return Files.exists(path) || parent == null
        ? path.toRealPath()
        : real(parent).resolve(path.getFileName());
  }
}
