package io.ssyncd.files.tree;

import io.ssyncd.files.Displaced.Cause;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeRules;
import io.ssyncd.files.UndoneChanges;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Inspects the file that a version switch has just moved to {@link OpenTree#OUTGOING} before
 * deleting it, because a user may have written to the file after the switch last checked it. A
 * symbolic link records the file's original path, so that crash recovery can inspect it too.
 */
final class Outgoing {
  private final Path file;
  private final Path origin;
  private final Aside aside;
  private final Steps steps;
  private final long base;
  private final long version;
  private boolean preserved;

  Outgoing(Path root, Aside aside, Steps steps, long base, long version) {
    this.file = root.resolve(TreeRules.OWN).resolve(OpenTree.OUTGOING);
    this.origin = file.resolveSibling(OpenTree.OUTGOING + ".path");
    this.aside = aside;
    this.steps = steps;
    this.base = base;
    this.version = version;
  }

  /** Returns whether any replaced file had to be saved as a conflict copy. */
  boolean preserved() {
    return preserved;
  }

  /**
   * Records the path that is about to be replaced or deleted. The caller must call {@link #discard}
   * afterwards.
   */
  void expect(String path) throws IOException {
    Path unused = Files.createSymbolicLink(origin, Path.of(path));
  }

  /**
   * Deletes the replaced file, but saves a conflict copy first if the file was written after the
   * last check.
   *
   * @param seen the file's attributes at that check; null if the file did not exist
   * @param scanned the file's attributes at the scan on which the switch is based; null if the file
   *     did not exist
   */
  void discard(String path, @Nullable Stat seen, @Nullable Stat scanned) throws IOException {
    steps.next("discard " + path);
    if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
      // Check for a writer before reading the attributes. A writer that closes the file in between
      // has already changed the modification time.
      boolean open = isOpen();
      Stat is = Stat.of(file);
      if (scanned != null
          && is.kind() == scanned.kind()
          && (is.mode() != scanned.mode()
              || is.uid() != scanned.uid()
              || is.gid() != scanned.gid())) {
        reportAccess(path);
      }
      delete(
          path,
          open
              || seen == null
              || is.inode() != seen.inode()
              || is.size() != seen.size()
              || is.modifiedNanos() != seen.modifiedNanos());
    }
    Files.deleteIfExists(origin);
  }

  /**
   * Deletes the replaced file that an interrupted switch left behind. Saves a conflict copy first
   * unless one of the versions has the same content.
   */
  void recover(List<Map<String, TreeEntry>> versions) throws IOException {
    if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
      String path =
          Files.isSymbolicLink(origin)
              ? Files.readSymbolicLink(origin).toString()
              : OpenTree.OUTGOING;
      boolean open = isOpen();
      boolean sameContent = false;
      boolean sameAccess = false;
      for (Map<String, TreeEntry> entries : versions) {
        TreeEntry entry = entries.get(path);
        if (entry != null && Aside.hasContent(file, entry)) {
          sameContent = true;
          sameAccess |= UndoneChanges.state(entry).equals(Aside.stateOf(file));
        }
      }
      if (sameContent && !sameAccess) {
        reportAccess(path);
      }
      delete(path, open || !sameContent);
    }
    Files.deleteIfExists(origin);
  }

  private boolean isOpen() throws IOException {
    return Stat.of(file).kind() == Stat.FILE && NativeFiles.isBeingWritten(file);
  }

  private void reportAccess(String path) throws IOException {
    aside.reportUndone(Map.of(path, Aside.stateOf(file)), Cause.BEING_WRITTEN, base, version);
    aside.sync();
  }

  private void delete(String path, boolean written) throws IOException {
    if (Stat.of(file).kind() == Stat.DIRECTORY) {
      aside.move(file, path, Cause.BEING_WRITTEN, base, version);
      preserved = true;
      return;
    }
    if (written) {
      aside.keep(file, path, Cause.BEING_WRITTEN, base, version);
      aside.sync();
      preserved = true;
    }
    Files.delete(file);
  }
}
