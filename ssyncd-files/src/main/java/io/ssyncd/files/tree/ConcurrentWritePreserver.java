package io.ssyncd.files.tree;

import io.ssyncd.files.FileSetContentValidator;
import io.ssyncd.files.OverwrittenLocalEdit.OverwriteCause;
import io.ssyncd.files.RevertedLocalChanges;
import io.ssyncd.files.TreeEntry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Prevents the loss of a write that happens just before a new version replaces a file. The replaced
 * file is first moved to a temporary name ({@link SecureDirectoryTree#OUTGOING}). This class checks
 * it there for late writes, and saves a conflict copy if needed before deleting it. A symbolic link
 * records the file's original path for crash recovery.
 */
final class ConcurrentWritePreserver {
  private final Path file;
  private final Path originalPathLink;
  private final ConflictCopies conflictCopies;
  private final BeforeDiskWriteHook writeObserver;
  private final long base;
  private final long version;
  private boolean preserved;

  ConcurrentWritePreserver(
      Path root,
      ConflictCopies conflictCopies,
      BeforeDiskWriteHook writeObserver,
      long base,
      long version) {
    this.file =
        root.resolve(FileSetContentValidator.METADATA_DIRECTORY)
            .resolve(SecureDirectoryTree.OUTGOING);
    this.originalPathLink = file.resolveSibling(SecureDirectoryTree.OUTGOING + ".path");
    this.conflictCopies = conflictCopies;
    this.writeObserver = writeObserver;
    this.base = base;
    this.version = version;
  }

  /** Returns whether any replaced file had to be saved as a conflict copy. */
  boolean hasSavedConflictCopies() {
    return preserved;
  }

  /**
   * Records the path that is about to be replaced or deleted, for crash recovery. The caller must
   * call {@link #cleanUpReplacedFile} afterwards.
   */
  void recordPathAboutToBeReplaced(String path) throws IOException {
    Path unused = Files.createSymbolicLink(originalPathLink, Path.of(path));
  }

  /**
   * Deletes the old file that an installation has just replaced or removed. If a user wrote to the
   * file after {@code statJustBeforeReplacement} was read, first saves the file as a conflict copy.
   *
   * @param statJustBeforeReplacement the file's attributes just before it was replaced, used to
   *     detect a late write; null if the file did not exist
   * @param statFromScan the file's attributes in the scan before the installation, used to detect a
   *     late change of owner or mode; null if the file did not exist
   */
  void cleanUpReplacedFile(
      String path, @Nullable FileStat statJustBeforeReplacement, @Nullable FileStat statFromScan)
      throws IOException {
    writeObserver.beforeWrite("discard " + path);
    if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
      // Test whether the file is open for writing before reading its attributes. In this order no
      // write is missed: a writer that has already closed the file has also changed its
      // modification time.
      boolean open = isReplacedFileOpenForWriting();
      FileStat current = FileStat.of(file);
      if (statFromScan != null
          && current.fileType() == statFromScan.fileType()
          && (current.mode() != statFromScan.mode()
              || current.uid() != statFromScan.uid()
              || current.gid() != statFromScan.gid())) {
        recordOwnerOrModeConflict(path);
      }
      deleteOrPreserveReplacedFile(
          path,
          open
              || statJustBeforeReplacement == null
              || current.inode() != statJustBeforeReplacement.inode()
              || current.size() != statJustBeforeReplacement.size()
              || current.modifiedNanos() != statJustBeforeReplacement.modifiedNanos());
    }
    Files.deleteIfExists(originalPathLink);
  }

  /**
   * Deletes a replaced file that a crash during an installation has left under its temporary name.
   * First saves the file as a conflict copy, unless a version in {@code entriesOfKnownVersions} has
   * the same content.
   */
  void cleanUpAfterCrash(List<Map<String, TreeEntry>> entriesOfKnownVersions) throws IOException {
    if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
      String path =
          Files.isSymbolicLink(originalPathLink)
              ? Files.readSymbolicLink(originalPathLink).toString()
              : SecureDirectoryTree.OUTGOING;
      boolean open = isReplacedFileOpenForWriting();
      boolean sameContent = false;
      boolean sameAccess = false;
      for (Map<String, TreeEntry> entries : entriesOfKnownVersions) {
        TreeEntry entry = entries.get(path);
        if (entry != null && ConflictCopies.hasSameContentAsEntry(file, entry)) {
          sameContent = true;
          sameAccess |=
              RevertedLocalChanges.describeOwnerAndMode(entry)
                  .equals(ConflictCopies.describeOwnerAndMode(file));
        }
      }
      if (sameContent && !sameAccess) {
        recordOwnerOrModeConflict(path);
      }
      deleteOrPreserveReplacedFile(path, open || !sameContent);
    }
    Files.deleteIfExists(originalPathLink);
  }

  private boolean isReplacedFileOpenForWriting() throws IOException {
    return FileStat.of(file).fileType() == FileStat.FILE && NativeFiles.isBeingWritten(file);
  }

  private void recordOwnerOrModeConflict(String path) throws IOException {
    conflictCopies.recordRevertedChangesWithoutContent(
        Map.of(path, ConflictCopies.describeOwnerAndMode(file)),
        OverwriteCause.BEING_WRITTEN,
        base,
        version);
    conflictCopies.syncCopiesAndIndexToDisk();
  }

  private void deleteOrPreserveReplacedFile(String path, boolean wasModified) throws IOException {
    if (FileStat.of(file).fileType() == FileStat.DIRECTORY) {
      conflictCopies.moveToConflictCopy(file, path, OverwriteCause.BEING_WRITTEN, base, version);
      preserved = true;
      return;
    }
    if (wasModified) {
      conflictCopies.hardLinkAsConflictCopy(
          file, path, OverwriteCause.BEING_WRITTEN, base, version);
      conflictCopies.syncCopiesAndIndexToDisk();
      preserved = true;
    }
    Files.delete(file);
  }
}
