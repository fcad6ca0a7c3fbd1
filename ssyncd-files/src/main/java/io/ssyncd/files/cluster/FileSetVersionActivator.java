package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSetVersion.RolloutState;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.OverwrittenLocalEdit.OverwriteCause;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Switches the live directory to a prepared version, and decides whether the previous version's
 * files must be saved as conflict copies. Runs on the file set's thread.
 */
final class FileSetVersionActivator {
  private static final Logger log = LoggerFactory.getLogger(FileSetVersionActivator.class);

  private final String name;
  private final LocalFileSetDirectory tree;
  private final FileSetStateFile stateFile;
  private final SharedFileSetDependencies context;
  private final FileSetContentStore contents;
  private final LocallyProposedVersions proposals;
  private final LocallyPublishedVersionTracker ownVersions;

  /**
   * Held while a version is being installed. {@link #interruptOnceInstallFinishes} waits for this
   * lock, so that it never aborts an installation halfway.
   */
  private final Lock switchLock = new ReentrantLock();

  /**
   * The number of the installed version if this member imported it, otherwise 0. A version is
   * imported if it was published from another directory ({@code files write --from}) or by
   * restoring an older version.
   */
  private long importedVersion;

  FileSetVersionActivator(
      LocalFileSetDirectory tree,
      FileSetStateFile stateFile,
      SharedFileSetDependencies context,
      LocallyProposedVersions proposals,
      LocallyPublishedVersionTracker ownVersions) {
    this.name = tree.fileSetConfig().name();
    this.tree = tree;
    this.stateFile = stateFile;
    this.context = context;
    this.contents = context.contents();
    this.proposals = proposals;
    this.ownVersions = ownVersions;
  }

  /**
   * Replaces the live directory's files with those of a version that is already staged and checked.
   * A concurrent call of {@link #interruptOnceInstallFinishes} blocks until the switch has
   * finished.
   */
  void switchTo(FileSetVersion next, OverwriteCause cause) throws IOException {
    switchLock.lock();
    try {
      if (Thread.currentThread().isInterrupted()) {
        throw new InterruptedIOException("the daemon is stopping");
      }
      switchVersionUnderLock(next, cause);
    } finally {
      switchLock.unlock();
    }
  }

  /**
   * Waits until no version is being installed, and then interrupts the given thread. Any thread may
   * call this method.
   */
  void interruptOnceInstallFinishes(Thread thread) {
    switchLock.lock();
    try {
      thread.interrupt();
    } finally {
      switchLock.unlock();
    }
  }

  private void switchVersionUnderLock(FileSetVersion next, OverwriteCause cause)
      throws IOException {
    if (tree.installedVersion() == 0) {
      // No version is installed, so the service may have started with an empty directory. Resetting
      // the last reloaded version to 0 forces a service reload.
      stateFile.saveLastReloadedVersion(0);
    }
    long base = tree.resumeInterruptedInstall();
    FileSetVersionHistory versions = context.table().historyOf(name);
    FileSetVersion own = ownVersions.findApprovedLocalVersionBasedOn(versions, base);
    // Normally, only edited files are backed up as conflict copies. Back up unedited files too if
    // it is unclear which version the directory is based on. That happens in two cases:
    // - This member published a version, but has none installed (the disk may be new).
    // - This member proposed a version that the cluster may have pruned from its history.
    boolean inDoubt =
        base == 0 ? own != null : ownVersions.isLocalProposalPossiblyPruned(versions, base);
    if (base == 0) {
      own = null;
    }
    if (own != null && own.number() < next.number()) {
      // This member published a version from its live directory, but has not yet marked that
      // version as installed. Do so now, so that later local edits are compared with the version on
      // which they are based.
      Manifest proposed = context.blobFetcher().fetchManifest(name, own.manifest(), "").manifest();
      stateFile.saveManifestHashBeforeInstall(base, own.number(), own.manifest());
      tree.markPublishedVersionAsInstalled(own.number(), proposed);
      base = own.number();
    }
    boolean madeFromLiveDirectory =
        proposals.wasProposedFromLiveDirectory(versions, next)
            || (own != null && own.number() == next.number());
    Manifest manifest = contents.loadManifest(next.manifest()).manifest();
    boolean preserveBase =
        hasLocalEditsNotYetRolledOut(versions, base)
            || wouldRollbackLoseLocalEdit(versions.find(base), manifest);
    boolean duplicate =
        next.state() != RolloutState.PROVEN
            && !madeFromLiveDirectory
            && mayNextVersionContainLocalEdit(
                base, manifest, DuplicateLocalEdits::localFilesContainAnyIncomingChange);
    if (duplicate && !preserveBase) {
      // A user has already made one of the new version's changes locally, so a rollback would undo
      // that user's edit too. Flag the version, so that a rollback saves the edit as a conflict
      // copy. Store the flag before changing any file, in case the installation crashes.
      stateFile.setUnconfirmedVersionWithLocalEdits(next.number());
    }
    stateFile.saveManifestHashBeforeInstall(base, next.number(), next.manifest());
    boolean savedConflictCopies = false;
    if (cause.keepsNonConflictingLocalEdits() && madeFromLiveDirectory) {
      tree.markPublishedVersionAsInstalled(next.number(), manifest);
    } else {
      OverwriteCause actual =
          preserveBase && cause.keepsNonConflictingLocalEdits()
              ? OverwriteCause.ROLLED_BACK
              : cause;
      savedConflictCopies =
          tree.installVersion(next.number(), manifest, actual, preserveBase || inDoubt);
      Hash prunedManifestHash =
          preserveBase && versions.find(base) == null ? stateFile.manifestHashOf(base) : null;
      if (prunedManifestHash != null && contents.blobs().has(prunedManifestHash)) {
        tree.saveRolledBackChangesAsConflictCopies(
            base, contents.loadManifest(prunedManifestHash).manifest(), manifest);
      }
    }
    if (next.number() != base) {
      importedVersion = proposals.wasProposedFromImportedFiles(versions, next) ? next.number() : 0;
    }
    stateFile.setUnconfirmedVersionWithLocalEdits(
        duplicate || isUnconfirmedVersionWithLocalEdits(next) ? next.number() : 0);
    proposals.clear();
    contents.pinManifest(name, "held", next.manifest());
    contents.unpinManifest(name, "read");
    log.info(
        "File set {}: version {}, published by {}, is live.", name, next.number(), next.author());
    if (savedConflictCopies) {
      log.warn(
          "File set {}: version {} overwrote local edits. They are saved as conflict copies in"
              + " .ssyncd/aside.",
          name,
          next.number());
      context.counters().add("aside", 1);
    }
  }

  /**
   * Returns whether the directory contains local edits that are part of a published version whose
   * rollout has not succeeded. The edited files must then be saved as conflict copies before
   * another version is installed.
   */
  private boolean hasLocalEditsNotYetRolledOut(
      FileSetVersionHistory versions, long installedVersion) {
    FileSetVersion installed = versions.find(installedVersion);
    if (installed == null
        ? installedVersion != 0 && stateFile.unconfirmedVersionWithLocalEdits() == installedVersion
        : isUnconfirmedVersionWithLocalEdits(installed)) {
      return true;
    }
    // Also check the newer versions that were rolled back. If the installation of one was
    // interrupted, some of its files may still be in the directory. Those files need conflict
    // copies if the version contained this member's edits.
    return tree.installedVersion() != installedVersion
        && versions.all().stream()
            .anyMatch(
                each ->
                    each.number() > installedVersion
                        && each.state() == RolloutState.BACK
                        && isUnconfirmedVersionWithLocalEdits(each));
  }

  private boolean isUnconfirmedVersionWithLocalEdits(FileSetVersion version) {
    return version.state() != RolloutState.PROVEN
        && (stateFile.unconfirmedVersionWithLocalEdits() == version.number()
            || (version.author().equals(context.self()) && version.number() != importedVersion));
  }

  private boolean wouldRollbackLoseLocalEdit(
      @Nullable FileSetVersion installed, Manifest incomingManifest) throws IOException {
    return installed != null
        && installed.state() == RolloutState.BACK
        && mayNextVersionContainLocalEdit(
            installed.number(),
            incomingManifest,
            DuplicateLocalEdits::wouldReplaceLocallyTouchedFile);
  }

  /**
   * Returns whether a local edit equals one of the changes from {@code baseVersion} to {@code
   * next}. Also returns true if the comparison fails, because a false positive only causes an
   * unnecessary conflict copy.
   *
   * @param detector compares the live directory with the two versions
   */
  private boolean mayNextVersionContainLocalEdit(
      long baseVersion, Manifest next, DuplicateLocalEdits.DuplicateEditDetector detector)
      throws IOException {
    Hash baseManifestHash = baseVersion == 0 ? null : manifestHashOf(baseVersion);
    if (baseManifestHash == null) {
      return baseVersion != 0;
    }
    try {
      return detector.hasDuplicateEdit(
          context.blobFetcher().fetchManifest(name, baseManifestHash, "").manifest(),
          tree.readManifestOfLiveDirectory(),
          next);
    } catch (InterruptedIOException e) {
      throw e;
    } catch (IOException | FileSetRefusedException e) {
      log.debug("File set {}: cannot compare the directory with version {}.", name, baseVersion, e);
      return true;
    }
  }

  /**
   * Returns the manifest hash of a version that is or was installed on this member, or null if it
   * is unknown.
   */
  @Nullable Hash manifestHashOf(long version) {
    FileSetVersion known = context.table().historyOf(name).find(version);
    return known == null ? stateFile.manifestHashOf(version) : known.manifest();
  }
}
