package io.ssyncd.files.cluster;

import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalTree;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.SetVersion;
import io.ssyncd.files.SetVersion.State;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the proposals of this member's live directory across restarts, until their outcome is
 * handled. One that goes live is the base of later edits. If one is rolled back, its author reports
 * all of its changes, whatever the directory holds by then, because users may have made the same
 * changes on other members. Runs on the set's thread.
 */
final class OwnVersions {
  /** Only proposals that wait for a quorum accumulate. The oldest are forgotten beyond this. */
  private static final int MAX_PROPOSALS = 256;

  private final String name;
  private final LocalTree tree;
  private final SetMemory memory;
  private final Shared shared;

  /**
   * A proposal of the live directory.
   *
   * @param after the newest version in the log at that time
   * @param held the version that the directory held
   */
  record Proposal(long after, long held, Hash manifest) {}

  OwnVersions(LocalTree tree, SetMemory memory, Shared shared) {
    this.name = tree.set().name();
    this.tree = tree;
    this.memory = memory;
    this.shared = shared;
  }

  /** Must precede the proposal. One that is not of the live directory replaces an equal one. */
  void proposing(long after, Hash manifest, ProposalSource source) throws IOException {
    List<Proposal> all = new ArrayList<>(memory.proposals());
    all.removeIf(each -> each.after() == after && each.manifest().equals(manifest));
    if (source == ProposalSource.LIVE_DIRECTORY) {
      all.add(new Proposal(after, tree.live(), manifest));
    }
    memory.proposals(all.subList(Math.max(0, all.size() - MAX_PROPOSALS), all.size()));
  }

  /** Returns the version that went live from this directory while it held {@code base}, if any. */
  @Nullable SetVersion madeFrom(Versions versions, long base) {
    for (Proposal each : memory.proposals()) {
      SetVersion version = versionOf(versions, each);
      if (each.held() == base
          && version != null
          && (version.state() == State.LIVE || version.state() == State.PROVEN)) {
        return version;
      }
    }
    return null;
  }

  /** Returns whether such a version may exist although the cluster has forgotten it. */
  boolean mayBeForgotten(Versions versions, long base) {
    return base != 0
        && versions.of(base) == null
        && memory.proposals().stream()
            .anyMatch(each -> each.held() == base && versionOf(versions, each) == null);
  }

  /** Reports the versions that were rolled back, and forgets the proposals that are finished. */
  void settle() throws IOException {
    Versions versions = shared.table().of(name);
    List<Proposal> pending = new ArrayList<>();
    for (Proposal each : memory.proposals()) {
      if (!settle(versions, each)) {
        pending.add(each);
      }
    }
    memory.proposals(pending);
  }

  private boolean settle(Versions versions, Proposal proposal) throws IOException {
    long live = tree.live();
    if (live == 0 || versions.following(proposal.after()) == null) {
      return false;
    }
    SetVersion version = versionOf(versions, proposal);
    if (version == null) {
      return live != proposal.held() || versions.of(live) != null;
    }
    if (version.state() == State.BACK && live != version.number()) {
      SetVersion repair = madeFrom(versions, version.number());
      if (repair != null) { // No roll-back was possible, so nothing was undone.
        return repair.state() == State.PROVEN;
      }
      SetVersion before = versions.of(version.base());
      if (before == null && version.base() != 0) {
        before = versions.current();
      }
      tree.preserveRolledBack(version.number(), manifest(version), manifest(before));
      return true;
    }
    return version.state() == State.DROPPED
        || (version.state() == State.PROVEN && live >= version.number());
  }

  private Manifest manifest(@Nullable SetVersion version) throws IOException {
    return version == null
        ? Manifest.EMPTY
        : shared.fetch().manifest(name, version.manifest(), version.author()).manifest();
  }

  private @Nullable SetVersion versionOf(Versions versions, Proposal proposal) {
    SetVersion next = versions.following(proposal.after());
    return next != null
            && next.author().equals(shared.self())
            && next.manifest().equals(proposal.manifest())
        ? next
        : null;
  }
}
