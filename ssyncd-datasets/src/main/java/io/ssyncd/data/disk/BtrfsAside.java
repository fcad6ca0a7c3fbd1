package io.ssyncd.data.disk;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;

import io.ssyncd.data.Dataset;
import io.ssyncd.data.GenerationName;
import java.io.IOException;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Preserves the data of a btrfs set that may exist nowhere else, until an operator drops it. Each
 * item has an entry in {@code copies}, such as {@code www.lost-7}.
 */
final class BtrfsAside {
  private static final Logger log = LoggerFactory.getLogger(BtrfsAside.class);

  private final Subvolumes subvolumes;
  private final Aside naming;
  private final Path live;
  private final Path copies;

  BtrfsAside(Dataset set, Subvolumes subvolumes) {
    this.subvolumes = subvolumes;
    this.naming = new Aside(set.name());
    this.live = Path.of(set.live());
    this.copies = Path.of(set.copies());
  }

  /** Returns the names of all entries of a directory, sorted. */
  static List<String> entries(Path directory) throws IOException {
    try (Stream<Path> all = Files.list(directory)) {
      return all.map(each -> each.getFileName().toString()).sorted().toList();
    }
  }

  /** Returns the names that {@link #drop} accepts. */
  List<String> names() throws IOException {
    return entries(copies).stream()
        .map(name -> name.split("@", -1)[0])
        .filter(naming::matches)
        .distinct()
        .toList();
  }

  /** Sets aside the subvolume, directory or file at a path, if there is one. */
  void keep(Path path, long epoch) throws IOException {
    if (!Files.exists(path, NOFOLLOW_LINKS)) {
      return;
    }
    Path entry = copies.resolve(naming.lost(epoch, names()));
    try {
      Files.move(path, entry, ATOMIC_MOVE);
    } catch (AtomicMoveNotSupportedException e) {
      log.debug(
          "Cannot move the files at the dataset's path to the directory for preserved copies, which"
              + " is in another btrfs subvolume. Moving them next to the dataset's path instead.",
          e);
      // The link comes first, so that a crash cannot leave the data unreported.
      Files.createSymbolicLink(entry, besideLive(entry));
      try {
        Files.move(path, besideLive(entry), ATOMIC_MOVE);
      } catch (IOException failure) {
        Files.delete(entry);
        throw failure;
      }
    }
  }

  /** Sets aside data whose proof does not hold, and logs the reason. */
  void keep(Path path, DeletionProof failed, long epoch) throws IOException {
    log.warn("{}. ssyncd keeps this data as a preserved copy, which ssyncdctl data lists.", failed);
    keep(path, epoch);
  }

  /** Sets aside snapshots, given oldest first, as one item that is named after the newest. */
  void keepSnapshots(List<Map.Entry<GenerationName, Path>> snapshots, long epoch)
      throws IOException {
    String item = naming.lost(epoch, names());
    for (int i = 0; i < snapshots.size(); i++) {
      String suffix = i == snapshots.size() - 1 ? "" : "@" + snapshots.get(i).getKey().snapshot();
      Files.move(snapshots.get(i).getValue(), copies.resolve(item + suffix), ATOMIC_MOVE);
    }
  }

  /** Destroys an item; returns its entries and the subvolumes nested in them. */
  List<String> drop(String name, boolean dryRun) throws IOException {
    List<Path> tops = new ArrayList<>();
    for (String each : entries(copies)) {
      Path entry = copies.resolve(each);
      if (each.equals(name) || each.startsWith(name + "@")) {
        if (Files.isSymbolicLink(entry)
            && Files.readSymbolicLink(entry).equals(besideLive(entry))
            && Files.exists(besideLive(entry), NOFOLLOW_LINKS)) {
          tops.add(besideLive(entry));
        }
        tops.add(entry);
      }
    }
    DeletionProof proof = DeletionProof.dropped(naming, name);
    for (Path top : tops) {
      for (String mount : Mounts.within(top)) {
        proof = proof.unless(List.of("a file system is mounted at " + mount));
      }
    }
    proof.require();
    List<String> all = new ArrayList<>();
    for (Path top : tops) {
      if (!Subvolumes.isSubvolume(top)) {
        all.add(top.toString());
      }
      remove(top, proof, dryRun, /* unlink= */ true, all);
    }
    return all;
  }

  /**
   * Removes a tree depth first, without following links, and collects its subvolumes.
   *
   * @param unlink false within a subvolume, whose deletion takes its plain files along
   */
  private void remove(
      Path path, DeletionProof proof, boolean dryRun, boolean unlink, List<String> found)
      throws IOException {
    boolean subvolume = Subvolumes.isSubvolume(path);
    if (subvolume ? !subvolumes.nested(path).isEmpty() : Files.isDirectory(path, NOFOLLOW_LINKS)) {
      List<Path> children = new ArrayList<>();
      try (DirectoryStream<Path> stream = Files.newDirectoryStream(path)) {
        stream.forEach(children::add);
      } catch (DirectoryIteratorException e) {
        throw e.getCause();
      }
      for (Path child : children) {
        remove(child, proof, dryRun, unlink && !subvolume, found);
      }
    }
    if (subvolume) {
      found.add(path.toString());
      if (!dryRun) {
        subvolumes.delete(path, proof);
      }
    } else if (unlink && !dryRun) {
      Files.delete(path);
    }
  }

  /** Where an item lies that could not be moved into {@code copies}. Its entry links to there. */
  private Path besideLive(Path entry) {
    return live.resolveSibling("." + entry.getFileName());
  }
}
