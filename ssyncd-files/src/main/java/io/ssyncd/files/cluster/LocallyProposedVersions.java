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
 * <p>If a version came from this member's live directory, the member only marks it as installed.
 * Writing the version's files again would overwrite edits made since the proposal.
 *
 * <p>A version matches a proposal only if it has the same author, content and preceding version.
 * Equal content is not enough: a user may have reverted the directory since the proposal, so any
 * other version with that content must still be installed.
 *
 * <p>Not thread-safe.
 */
final class LocallyProposedVersions {
  private final String self;

  private final Map<Proposal, ProposedFilesOrigin> sourceByProposal = new HashMap<>();

  /**
   * Proposals whose edits have since been undone locally. Raft may still commit them once a quorum
   * is available.
   */
  private final Set<Proposal> withdrawn = new HashSet<>();

  private record Proposal(long precedingVersion, Hash manifest) {}

  LocallyProposedVersions(String self) {
    this.self = self;
  }

  /**
   * Records a proposal, replacing an equal one. Forgets all proposals with a different {@code
   * precedingVersion}, because they can no longer be committed.
   *
   * @param precedingVersion the number of the newest version at the time of the proposal
   */
  void recordProposal(long precedingVersion, Hash manifest, ProposedFilesOrigin source) {
    sourceByProposal.keySet().removeIf(each -> each.precedingVersion() != precedingVersion);
    sourceByProposal.put(new Proposal(precedingVersion, manifest), source);
    withdrawn.removeIf(
        each -> each.precedingVersion() != precedingVersion || each.manifest().equals(manifest));
  }

  /**
   * Marks all recorded proposals to publish the live directory as withdrawn. Call this when the
   * proposed edits have been undone locally. See {@link #wasCreatedByWithdrawnProposal}.
   */
  void markLocalEditProposalsWithdrawn() {
    sourceByProposal.entrySet().stream()
        .filter(each -> each.getValue() == ProposedFilesOrigin.LIVE_DIRECTORY)
        .forEach(each -> withdrawn.add(each.getKey()));
  }

  /**
   * Returns whether the version was created by a withdrawn proposal, which means that the proposed
   * edits have since been undone on this member.
   */
  boolean wasCreatedByWithdrawnProposal(FileSetVersionHistory versions, FileSetVersion version) {
    return withdrawn.stream()
        .anyMatch(each -> wasVersionCreatedByProposal(versions, version, each));
  }

  /** Returns whether this member proposed the version with files from the given source. */
  boolean wasProposedFrom(
      FileSetVersionHistory versions, FileSetVersion version, ProposedFilesOrigin source) {
    return sourceByProposal.entrySet().stream()
        .anyMatch(
            each ->
                each.getValue() == source
                    && wasVersionCreatedByProposal(versions, version, each.getKey()));
  }

  private boolean wasVersionCreatedByProposal(
      FileSetVersionHistory versions, FileSetVersion version, Proposal proposal) {
    return version.author().equals(self)
        && proposal.manifest().equals(version.manifest())
        && version.equals(versions.firstVersionAfter(proposal.precedingVersion()));
  }

  /**
   * Forgets which local edits this member has proposed as versions. Call this after installing a
   * version, when each of those edits has been published or saved as a conflict copy. The record of
   * withdrawn proposals is kept.
   */
  void clear() {
    sourceByProposal.clear();
  }
}
