package io.ssyncd.files.tree;

import io.ssyncd.files.Blobs;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.RefusedException.Reason;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** Copies the files of a directory into the blob store, so that other members can fetch them. */
final class Collector {
  private final DiskBlobs blobs;

  Collector(DiskBlobs blobs) {
    this.blobs = blobs;
  }

  /**
   * Throws if more than half of the files are missing and the total number of files has decreased.
   * Renaming files therefore passes the check.
   */
  static void checkShrunk(Manifest before, Manifest next) throws RefusedException {
    Set<String> had = files(before);
    Set<String> has = files(next);
    long lacks = had.stream().filter(path -> !has.contains(path)).count();
    if (2 * lacks > had.size() && has.size() < had.size()) {
      throw new RefusedException(
          Reason.SHRUNK,
          lacks
              + " of "
              + had.size()
              + " files are missing. Restore them with ssyncdctl files restore --last-known, or"
              + " delete them on all members with ssyncdctl files write --force");
    }
  }

  private static Set<String> files(Manifest of) {
    return of.entries().stream()
        .filter(entry -> entry.type() != Type.DIRECTORY)
        .map(TreeEntry::path)
        .collect(Collectors.toSet());
  }

  /**
   * Stores the contents of a manifest that was just scanned. Returns the paths of the files that
   * have changed since the scan.
   */
  List<String> keep(Path root, Manifest read) throws IOException {
    Set<Hash> missing = new HashSet<>(blobs.missing(read.contents()));
    List<String> changed = new ArrayList<>();
    try (OpenTree tree = new OpenTree(root, Steps.UNHEARD);
        Blobs.Batch batch = blobs.batch()) {
      for (TreeEntry entry : read.entries()) {
        Hash hash = entry.hash();
        if (hash != null && missing.contains(hash)) {
          if (keep(tree, entry.path(), hash, batch)) {
            missing.remove(hash);
          } else {
            changed.add(entry.path());
          }
        }
      }
    }
    blobs.sync();
    return changed;
  }

  static RefusedException changedWhileRead(String path) {
    return new RefusedException(Reason.BUSY, path + " changed while ssyncd was reading it");
  }

  /** Stores those missing contents of a version that the live directory still has. */
  void keepAgain(Path root, Manifest version, Found live) throws IOException {
    Set<Hash> missing = new HashSet<>(blobs.missing(version.contents()));
    try (OpenTree tree = new OpenTree(root, Steps.UNHEARD);
        Blobs.Batch batch = blobs.batch()) {
      for (TreeEntry entry : live.entries.values()) {
        Hash hash = entry.hash();
        if (hash != null && missing.contains(hash) && keep(tree, entry.path(), hash, batch)) {
          missing.remove(hash);
        }
      }
    }
    blobs.sync();
  }

  /** Stores one file. Returns false if the file is gone or no longer has the expected hash. */
  private static boolean keep(OpenTree tree, String path, Hash hash, Blobs.Batch batch)
      throws IOException {
    try (InputStream contents = tree.read(path)) {
      batch.put(hash, contents);
      return true;
    } catch (NoSuchFileException | NotDirectoryException | DiskBlobs.OtherContentsException e) {
      return false;
    }
  }
}
