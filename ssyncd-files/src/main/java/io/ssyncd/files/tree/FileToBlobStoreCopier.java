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
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Copies the files of a directory into the blob store, so that other members can fetch them. */
final class FileToBlobStoreCopier {
  private final DiskBlobStore blobs;

  private record Content(@Nullable Hash hash, @Nullable String linkTarget) {}

  FileToBlobStoreCopier(DiskBlobStore blobs) {
    this.blobs = blobs;
  }

  /**
   * Throws if more than half of the files in {@code before} were deleted, and {@code after} also
   * has fewer files in total. The second condition allows a deployment to replace all files.
   *
   * <p>A file whose content appears under a new path was renamed. Each new path accounts for only
   * one missing file, so that one copy cannot hide the deletion of many identical files.
   */
  static void throwIfMostFilesWereDeleted(Manifest before, Manifest after)
      throws FileSetRefusedException {
    Map<String, TreeEntry> oldFiles = filesAndLinksByPath(before);
    Map<String, TreeEntry> newFiles = filesAndLinksByPath(after);
    Map<Content, Long> added = countContentsOfPathsOnlyIn(newFiles, oldFiles);
    long missingCount =
        countContentsOfPathsOnlyIn(oldFiles, newFiles).entrySet().stream()
            .mapToLong(each -> Math.max(0, each.getValue() - added.getOrDefault(each.getKey(), 0L)))
            .sum();
    if (2 * missingCount > oldFiles.size() && newFiles.size() < oldFiles.size()) {
      throw new FileSetRefusedException(
          RefusalReason.SHRUNK,
          missingCount
              + " of "
              + oldFiles.size()
              + " files are missing. Restore them with ssyncdctl files restore --last-known, or"
              + " delete them on all members with ssyncdctl files write --force");
    }
  }

  private static Map<String, TreeEntry> filesAndLinksByPath(Manifest manifest) {
    Map<String, TreeEntry> entries = manifest.byPath();
    entries.values().removeIf(entry -> entry.type() == Type.DIRECTORY);
    return entries;
  }

  private static Map<Content, Long> countContentsOfPathsOnlyIn(
      Map<String, TreeEntry> files, Map<String, TreeEntry> others) {
    return files.values().stream()
        .filter(entry -> !others.containsKey(entry.path()))
        .collect(
            Collectors.groupingBy(
                entry -> new Content(entry.hash(), entry.target()), Collectors.counting()));
  }

  /**
   * Stores the contents of a manifest that was just scanned. Returns the paths of the files that
   * have changed since the scan.
   */
  List<String> storeScannedFiles(Path root, Manifest scannedManifest) throws IOException {
    return storeMissingContents(root, scannedManifest.contentHashes(), scannedManifest.entries());
  }

  /** Returns the paths of the needed files that no longer have their scanned contents. */
  private List<String> storeMissingContents(
      Path root, Set<Hash> wanted, Collection<TreeEntry> scanned) throws IOException {
    Set<Hash> missing = new HashSet<>(blobs.findMissing(wanted));
    List<String> changed = new ArrayList<>();
    try (SecureDirectoryTree tree = new SecureDirectoryTree(root, BeforeDiskWriteHook.NONE);
        BlobStore.BlobBatch batch = blobs.newBatch()) {
      for (TreeEntry entry : scanned) {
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
    List<String> unused =
        storeMissingContents(root, version.contentHashes(), liveDirectoryScan.entries.values());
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
