package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.Hash;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Remembers the file set versions that this member has recently proposed, and where their files
 * came from.
 *
 * <p>A version that was made from this member's live directory is not installed again, because that
 * would overwrite newer local edits. This exception applies only to that exact proposal. Another
 * version with the same content is installed normally, because a user may have reverted the
 * directory meanwhile. Not thread-safe.
 */
final class RecentVersionProposals {
  private final String self;

  private final Map<Proposal, ProposalSource> sourceByProposal = new HashMap<>();

  /**
   * Proposals whose edits have since been undone locally. Raft may still commit them once a quorum
   * is available.
   */
  private final Set<Proposal> withdrawn = new HashSet<>();

  private record Proposal(long after, Hash manifest) {}

  RecentVersionProposals(String self) {
    this.self = self;
  }

  /**
   * Records a proposal, replacing an equal one. It forgets proposals that were based on another
   * version, because they can no longer be committed.
   *
   * @param after the number of the newest version at the time of the proposal
   */
  void add(long after, Hash manifest, ProposalSource source) {
    sourceByProposal.keySet().removeIf(each -> each.after() != after);
    sourceByProposal.put(new Proposal(after, manifest), source);
    withdrawn.removeIf(each -> each.after() != after || each.manifest().equals(manifest));
  }

  /**
   * Marks all earlier proposals to publish the live directory as withdrawn, because their edits
   * have been undone locally.
   */
  void withdrawProposalsFromLiveDirectory() {
    sourceByProposal.entrySet().stream()
        .filter(each -> each.getValue() == ProposalSource.LIVE_DIRECTORY)
        .forEach(each -> withdrawn.add(each.getKey()));
  }

  /** Returns whether a version resulted from a cancelled proposal. */
  boolean isWithdrawn(FileSetVersionHistory versions, FileSetVersion version) {
    return withdrawn.stream().anyMatch(each -> wasCreatedByProposal(versions, version, each));
  }

  /** Returns whether this member proposed the version from its live directory. */
  boolean isMadeFromLiveDirectory(FileSetVersionHistory versions, FileSetVersion version) {
    return wasCreatedByProposal(versions, version, ProposalSource.LIVE_DIRECTORY);
  }

  /**
   * Returns whether this member proposed the version from another directory, or by restoring an
   * older version.
   */
  boolean isProposedFromOtherDirectoryOrOldVersion(
      FileSetVersionHistory versions, FileSetVersion version) {
    return wasCreatedByProposal(versions, version, ProposalSource.IMPORTED);
  }

  private boolean wasCreatedByProposal(
      FileSetVersionHistory versions, FileSetVersion version, ProposalSource source) {
    return sourceByProposal.entrySet().stream()
        .anyMatch(
            each ->
                each.getValue() == source
                    && wasCreatedByProposal(versions, version, each.getKey()));
  }

  private boolean wasCreatedByProposal(
      FileSetVersionHistory versions, FileSetVersion version, Proposal proposal) {
    return version.author().equals(self)
        && proposal.manifest().equals(version.manifest())
        && version.equals(versions.firstAfter(proposal.after()));
  }

  /**
   * Forgets the proposals after a version switch. Earlier edits are by then either in a version or
   * in conflict copies.
   */
  void clear() {
    sourceByProposal.clear();
  }
}
