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
import java.util.HashSet;
import java.util.Set;
import java.util.stream.Collectors;

/** Keeps the contents of a tree, so that others can have them. */
final class Collector {
  private final DiskBlobs blobs;

  Collector(DiskBlobs blobs) {
    this.blobs = blobs;
  }

  /**
   * Looks whether a tree has lost most of its files. One that became smaller is suspect, not one
   * whose files have other names.
   */
  static void checkShrunk(Manifest before, Manifest next) throws RefusedException {
    Set<String> had = files(before);
    Set<String> has = files(next);
    long lacks = had.stream().filter(path -> !has.contains(path)).count();
    if (2 * lacks > had.size() && has.size() < had.size()) {
      throw new RefusedException(
          Reason.SHRUNK,
          lacks + " of " + had.size() + " files are missing: --force, if that is right");
    }
  }

  private static Set<String> files(Manifest of) {
    return of.entries().stream()
        .filter(entry -> entry.type() != Type.DIRECTORY)
        .map(TreeEntry::path)
        .collect(Collectors.toSet());
  }

  /** Keeps what was read a moment ago. */
  void keep(Path root, Manifest read) throws IOException, RefusedException {
    Set<Hash> missing = new HashSet<>(blobs.missing(read.contents()));
    try (OpenTree tree = new OpenTree(root, Steps.UNHEARD);
        Blobs.Batch batch = blobs.batch()) {
      for (TreeEntry entry : read.entries()) {
        Hash hash = entry.hash();
        if (hash != null && missing.remove(hash) && !keep(tree, entry.path(), hash, batch)) {
          throw new RefusedException(Reason.BUSY, entry.path() + " was changed while it was read");
        }
      }
    }
    blobs.sync();
  }

  /** Keeps what a tree still has of a version. */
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

  /** Whether the file still has these contents. */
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
