package io.ssyncd.files.tree;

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
    try (OpenTree tree = new OpenTree(root, Steps.UNHEARD)) {
      for (TreeEntry entry : read.entries()) {
        Hash hash = entry.hash();
        if (hash != null && missing.remove(hash)) {
          keep(tree, entry.path(), hash);
        }
      }
    }
    blobs.sync();
  }

  private void keep(OpenTree tree, String path, Hash hash) throws IOException, RefusedException {
    try (InputStream contents = tree.read(path)) {
      blobs.put(hash, contents);
    } catch (NoSuchFileException | NotDirectoryException | DiskBlobs.OtherContentsException e) {
      throw new RefusedException(Reason.BUSY, path + " was changed while it was read");
    }
  }
}
