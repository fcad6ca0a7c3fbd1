package io.ssyncd.files.tree;

import io.ssyncd.files.BlobStore;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetRefusedException.RefusalReason;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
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
final class FileToBlobStoreCopier {
  private final DiskBlobStore blobs;

  FileToBlobStoreCopier(DiskBlobStore blobs) {
    this.blobs = blobs;
  }

  /**
   * Throws if {@code after} lacks more than half of the files in {@code before}, and also has fewer
   * files in total. The second condition allows mass renames.
   */
  static void throwIfMostFilesWereDeleted(Manifest before, Manifest after)
      throws FileSetRefusedException {
    Set<String> oldPaths = nonDirectoryPaths(before);
    Set<String> newPaths = nonDirectoryPaths(after);
    long missingCount = oldPaths.stream().filter(path -> !newPaths.contains(path)).count();
    if (2 * missingCount > oldPaths.size() && newPaths.size() < oldPaths.size()) {
      throw new FileSetRefusedException(
          RefusalReason.SHRUNK,
          missingCount
              + " of "
              + oldPaths.size()
              + " files are missing. Restore them with ssyncdctl files restore --last-known, or"
              + " delete them on all members with ssyncdctl files write --force");
    }
  }

  private static Set<String> nonDirectoryPaths(Manifest manifest) {
    return manifest.entries().stream()
        .filter(entry -> entry.type() != Type.DIRECTORY)
        .map(TreeEntry::path)
        .collect(Collectors.toSet());
  }

  /**
   * Stores the contents of a manifest that was just scanned. Returns the paths of the files that
   * have changed since the scan.
   */
  List<String> storeScannedFiles(Path root, Manifest scannedManifest) throws IOException {
    Set<Hash> missing = new HashSet<>(blobs.findMissing(scannedManifest.contentHashes()));
    List<String> changed = new ArrayList<>();
    try (SecureDirectoryTree tree = new SecureDirectoryTree(root, BeforeDiskWriteHook.NONE);
        BlobStore.BlobBatch batch = blobs.newBatch()) {
      for (TreeEntry entry : scannedManifest.entries()) {
        Hash hash = entry.hash();
        if (hash != null && missing.contains(hash)) {
          if (storeFile(tree, entry.path(), hash, batch)) {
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

  static FileSetRefusedException changedWhileReadingException(String path) {
    return new FileSetRefusedException(
        RefusalReason.BUSY, path + " changed while ssyncd was reading it");
  }

  /**
   * Copies a version's files from the live directory into the blob store, if the store lacks them
   * and the directory still has them.
   */
  void copyMissingFilesToBlobStore(Path root, Manifest version, FileSetScanResult liveDirectoryScan)
      throws IOException {
    Set<Hash> missing = new HashSet<>(blobs.findMissing(version.contentHashes()));
    try (SecureDirectoryTree tree = new SecureDirectoryTree(root, BeforeDiskWriteHook.NONE);
        BlobStore.BlobBatch batch = blobs.newBatch()) {
      for (TreeEntry entry : liveDirectoryScan.entries.values()) {
        Hash hash = entry.hash();
        if (hash != null && missing.contains(hash) && storeFile(tree, entry.path(), hash, batch)) {
          missing.remove(hash);
        }
      }
    }
    blobs.sync();
  }

  /** Stores one file. Returns false if the file is gone or no longer has the expected hash. */
  private static boolean storeFile(
      SecureDirectoryTree tree, String path, Hash hash, BlobStore.BlobBatch batch)
      throws IOException {
    try (InputStream contents = tree.read(path)) {
      batch.put(hash, contents);
      return true;
    } catch (NoSuchFileException | NotDirectoryException | DiskBlobStore.HashMismatchException e) {
      return false;
    }
  }
}
