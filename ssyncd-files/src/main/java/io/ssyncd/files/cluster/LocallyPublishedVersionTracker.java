package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSetVersion.RolloutState;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.files.Manifest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the file set versions that this member published from its own directory, until their
 * rollout has succeeded or failed. The tracking survives restarts.
 *
 * <ul>
 *   <li>If the rollout succeeds, later local edits are compared with that version.
 *   <li>If the version is rolled back, this member backs up all files that the version changed as
 *       conflict copies. It does so even if its own directory no longer has those changes, because
 *       users may have made the same changes on other members.
 * </ul>
 *
 * <p>Runs on the file set's thread.
 */
final class LocallyPublishedVersionTracker {
  /**
   * The maximum number of tracked proposals; the oldest are dropped first. Proposals accumulate
   * only while there is no quorum.
   */
  private static final int MAX_PROPOSALS = 256;

  private final String name;
  private final LocalFileSetDirectory tree;
  private final FileSetStateFile stateFile;
  private final SharedFileSetDependencies context;

  /**
   * A proposal to publish the live directory as a new version.
   *
   * @param precedingVersion the newest version in the log at the time of the proposal
   * @param installedVersion the version that was installed in the directory at that time
   */
  record VersionProposal(long precedingVersion, long installedVersion, Hash manifest) {}

  LocallyPublishedVersionTracker(
      LocalFileSetDirectory tree, FileSetStateFile stateFile, SharedFileSetDependencies context) {
    this.name = tree.fileSetConfig().name();
    this.tree = tree;
    this.stateFile = stateFile;
    this.context = context;
  }

  /**
   * Records a proposal on disk. Call this before proposing the version to the Raft log.
   *
   * <p>Any earlier proposal with the same preceding version and manifest is forgotten. The new
   * proposal is tracked only if its files come from this member's live directory.
   */
  void recordProposal(long precedingVersion, Hash manifest, ProposedFilesOrigin source)
      throws IOException {
    List<VersionProposal> all = new ArrayList<>(stateFile.pendingVersionProposals());
    all.removeIf(
        each -> each.precedingVersion() == precedingVersion && each.manifest().equals(manifest));
    if (source == ProposedFilesOrigin.LIVE_DIRECTORY) {
      all.add(new VersionProposal(precedingVersion, tree.installedVersion(), manifest));
    }
    stateFile.savePendingVersionProposals(
        all.subList(Math.max(0, all.size() - MAX_PROPOSALS), all.size()));
  }

  /**
   * Returns the version that this member published on top of {@code installedVersion}. Returns null
   * if there is none, if it has not been approved for installation, or if it was rolled back.
   */
  @Nullable FileSetVersion findApprovedLocalVersionBasedOn(
      FileSetVersionHistory versions, long installedVersion) {
    for (VersionProposal each : stateFile.pendingVersionProposals()) {
      FileSetVersion version = findVersionCreatedByProposal(versions, each);
      if (each.installedVersion() == installedVersion
          && version != null
          && (version.state() == RolloutState.LIVE || version.state() == RolloutState.PROVEN)) {
        return version;
      }
    }
    return null;
  }

  /**
   * Returns whether this member proposed a version based on {@code baseVersion}, and that proposal
   * may since have been pruned from the file set's version history.
   */
  boolean isLocalProposalPossiblyPruned(FileSetVersionHistory versions, long baseVersion) {
    return baseVersion != 0
        && versions.find(baseVersion) == null
        && stateFile.pendingVersionProposals().stream()
            .anyMatch(
                each ->
                    each.installedVersion() == baseVersion
                        && findVersionCreatedByProposal(versions, each) == null);
  }

  /**
   * Checks the rollout result of each version that this member proposed. If a version was rolled
   * back, its changed files are backed up as conflict copies. A proposal is no longer tracked once
   * its result is handled.
   */
  void resolvePendingProposals() throws IOException {
    FileSetVersionHistory versions = context.table().historyOf(name);
    List<VersionProposal> pending = new ArrayList<>();
    for (VersionProposal each : stateFile.pendingVersionProposals()) {
      if (!tryResolveProposal(versions, each)) {
        pending.add(each);
      }
    }
    stateFile.savePendingVersionProposals(pending);
  }

  private boolean tryResolveProposal(FileSetVersionHistory versions, VersionProposal proposal)
      throws IOException {
    long live = tree.installedVersion();
    if (live == 0 || versions.firstVersionAfter(proposal.precedingVersion()) == null) {
      return false;
    }
    FileSetVersion version = findVersionCreatedByProposal(versions, proposal);
    if (version == null) {
      return live != proposal.installedVersion() || versions.find(live) != null;
    }
    if (version.state() == RolloutState.BACK && live != version.number()) {
      FileSetVersion repair = findApprovedLocalVersionBasedOn(versions, version.number());
      if (repair != null) {
        // The cluster rolled this version back, but this member could not do so and published a
        // corrected version instead. The member's local edits were therefore never undone and
        // need no conflict copy.
        return repair.state() == RolloutState.PROVEN;
      }
      FileSetVersion before = versions.find(version.base());
      if (before == null ? version.base() != 0 : versions.isRestored(before)) {
        before = versions.current();
      }
      tree.saveRolledBackChangesAsConflictCopies(
          version.number(), fetchManifestOrEmpty(version), fetchManifestOrEmpty(before));
      return true;
    }
    return version.state() == RolloutState.DROPPED
        || (version.state() == RolloutState.PROVEN && live >= version.number());
  }

  private Manifest fetchManifestOrEmpty(@Nullable FileSetVersion version) throws IOException {
    return version == null
        ? Manifest.EMPTY
        : context.blobFetcher().fetchManifest(name, version).manifest();
  }

  private @Nullable FileSetVersion findVersionCreatedByProposal(
      FileSetVersionHistory versions, VersionProposal proposal) {
    FileSetVersion next = versions.firstVersionAfter(proposal.precedingVersion());
    return next != null
            && next.author().equals(context.self())
            && next.manifest().equals(proposal.manifest())
        ? next
        : null;
  }
}
