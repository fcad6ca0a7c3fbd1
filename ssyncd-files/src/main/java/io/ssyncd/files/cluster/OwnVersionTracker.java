package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSetVersion.State;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalTree;
import io.ssyncd.files.Manifest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Tracks, across restarts, the versions that this member proposed from its live directory, until
 * their outcome is handled. A version that goes live is the base of later edits. If a version is
 * rolled back, its author reports all of its changes as conflicts, whatever the directory contains
 * by then, because users may have made the same changes on other members. Runs on the file set's
 * thread.
 */
final class OwnVersionTracker {
  /**
   * The maximum number of tracked proposals; the oldest are dropped first. Proposals accumulate
   * only while there is no quorum.
   */
  private static final int MAX_PROPOSALS = 256;

  private final String name;
  private final LocalTree tree;
  private final FileSetStateFile memory;
  private final FileSetContext shared;

  /**
   * A proposal to publish the live directory as a new version.
   *
   * @param after the newest version in the log at the time of the proposal
   * @param held the version that was installed in the directory at that time
   */
  record Proposal(long after, long held, Hash manifest) {}

  OwnVersionTracker(LocalTree tree, FileSetStateFile memory, FileSetContext shared) {
    this.name = tree.set().name();
    this.tree = tree;
    this.memory = memory;
    this.shared = shared;
  }

  /**
   * Persists a proposal to publish a new version. Call this method before proposing the version to
   * the Raft log. Only proposals from the live directory are tracked; any other proposal removes an
   * equal tracked one.
   */
  void recordProposal(long after, Hash manifest, ProposalSource source) throws IOException {
    List<Proposal> all = new ArrayList<>(memory.proposals());
    all.removeIf(each -> each.after() == after && each.manifest().equals(manifest));
    if (source == ProposalSource.LIVE_DIRECTORY) {
      all.add(new Proposal(after, tree.liveVersion(), manifest));
    }
    memory.saveProposals(all.subList(Math.max(0, all.size() - MAX_PROPOSALS), all.size()));
  }

  /**
   * Returns the version that this member published while version {@code base} was installed,
   * provided that it went live and was not rolled back. Returns null otherwise.
   */
  @Nullable FileSetVersion ownVersionBasedOn(FileSetVersionHistory versions, long base) {
    for (Proposal each : memory.proposals()) {
      FileSetVersion version = versionOf(versions, each);
      if (each.held() == base
          && version != null
          && (version.state() == State.LIVE || version.state() == State.PROVEN)) {
        return version;
      }
    }
    return null;
  }

  /**
   * Returns whether a version that this member proposed on top of {@code base} may have been pruned
   * from the cluster's history.
   */
  boolean mayHavePrunedOwnVersion(FileSetVersionHistory versions, long base) {
    return base != 0
        && versions.find(base) == null
        && memory.proposals().stream()
            .anyMatch(each -> each.held() == base && versionOf(versions, each) == null);
  }

  /**
   * Reports this member's versions that were rolled back, and stops tracking the proposals that are
   * finished.
   */
  void processOutcome() throws IOException {
    FileSetVersionHistory versions = shared.table().historyOf(name);
    List<Proposal> pending = new ArrayList<>();
    for (Proposal each : memory.proposals()) {
      if (!processOutcome(versions, each)) {
        pending.add(each);
      }
    }
    memory.saveProposals(pending);
  }

  private boolean processOutcome(FileSetVersionHistory versions, Proposal proposal)
      throws IOException {
    long live = tree.liveVersion();
    if (live == 0 || versions.firstAfter(proposal.after()) == null) {
      return false;
    }
    FileSetVersion version = versionOf(versions, proposal);
    if (version == null) {
      return live != proposal.held() || versions.find(live) != null;
    }
    if (version.state() == State.BACK && live != version.number()) {
      FileSetVersion repair = ownVersionBasedOn(versions, version.number());
      if (repair
          // The failed version could not be rolled back and a later version of this member replaced
          // it, so no edit was undone.
          != null) {
        return repair.state() == State.PROVEN;
      }
      FileSetVersion before = versions.find(version.base());
      if (before == null && version.base() != 0) {
        before = versions.current();
      }
      tree.preserveRolledBack(version.number(), manifest(version), manifest(before));
      return true;
    }
    return version.state() == State.DROPPED
        || (version.state() == State.PROVEN && live >= version.number());
  }

  private Manifest manifest(@Nullable FileSetVersion version) throws IOException {
    return version == null
        ? Manifest.EMPTY
        : shared.fetch().fetchManifest(name, version.manifest(), version.author()).manifest();
  }

  private @Nullable FileSetVersion versionOf(FileSetVersionHistory versions, Proposal proposal) {
    FileSetVersion next = versions.firstAfter(proposal.after());
    return next != null
            && next.author().equals(shared.self())
            && next.manifest().equals(proposal.manifest())
        ? next
        : null;
  }
}
