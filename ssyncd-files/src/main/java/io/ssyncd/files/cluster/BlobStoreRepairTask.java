package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalFileSetDirectory;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Repairs the blob store's copy of the installed version, using the files in the live directory. At
 * least one member needs an intact copy, so that the cluster can roll back to this version.
 * Failures are only logged. Runs on the file set's thread.
 */
final class BlobStoreRepairTask {
  private static final Logger log = LoggerFactory.getLogger(BlobStoreRepairTask.class);

  private final LocalFileSetDirectory tree;
  private final FileSetContentStore contents;
  private final Duration retryDelay;
  private long retryAtNanos = System.nanoTime();

  /**
   * Creates the repair task.
   *
   * @param retryDelay the delay before a failed repair is retried
   */
  BlobStoreRepairTask(
      LocalFileSetDirectory tree, FileSetContentStore contents, Duration retryDelay) {
    this.tree = tree;
    this.contents = contents;
    this.retryDelay = retryDelay;
  }

  /**
   * Rebuilds the blob store's copy of the installed version if that version's manifest is missing.
   * Publishing needs the manifest. The call is cheap if the manifest exists.
   */
  void repairIfManifestMissing(@Nullable Hash installedManifestHash) {
    if (installedManifestHash != null
        && System.nanoTime() - retryAtNanos >= 0
        && !contents.blobs().has(installedManifestHash)) {
      verifyAndRepair(installedManifestHash, hash -> false);
    }
  }

  /**
   * Checks that the blob store has the manifest and all file contents of the installed version, and
   * rebuilds missing ones.
   *
   * @param needsVerification selects the stored contents that are also checked for corruption, such
   *     as those of files that the next version will replace
   */
  void verifyAndRepair(@Nullable Hash installedManifestHash, Predicate<Hash> needsVerification) {
    if (installedManifestHash == null) {
      return;
    }
    String name = tree.fileSetConfig().name();
    try {
      contents.blobs().markUnverified(List.of(installedManifestHash));
      if (contents.blobs().has(installedManifestHash)) {
        contents
            .blobs()
            .markUnverified(
                contents.loadManifest(installedManifestHash).contentHashes().stream()
                    .filter(needsVerification)
                    .toList());
      }
      if (!contents.hasManifestAndAllItsBlobs(installedManifestHash)) {
        log.debug(
            "File set {}: rebuilding the rollback copy of the installed version from the files in"
                + " the directory.",
            name);
        Hash unused =
            contents.storeAndPinManifest(name, "held", tree::copyInstalledVersionToBlobStore);
      }
    } catch (IOException | FileSetRefusedException e) {
      retryAtNanos = System.nanoTime() + retryDelay.toNanos();
      log.warn(
          "File set {}: cannot store a copy of the installed version, so a rollback may fail: {}",
          name,
          SharedFileSetDependencies.errorMessage(e));
    }
  }
}
