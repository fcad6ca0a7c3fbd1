package io.ssyncd.files.cluster;

import io.ssyncd.files.Hash;
import io.ssyncd.files.SetVersion;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * What this host's live tree was when it was proposed: the version that comes of it is there
 * already, and what has been edited since is newer. An equal version of somebody else, or a later
 * one, is not: the tree may have gone back meanwhile. Not thread-safe.
 */
final class Proposals {
  private final String self;

  private final Map<Proposal, ProposalSource> all = new HashMap<>();

  /** Of edits that were undone here since: the log may yet commit one, once it has a majority. */
  private final Set<Proposal> withdrawn = new HashSet<>();

  private record Proposal(long after, Hash manifest) {}

  /** None yet, of this member. */
  Proposals(String self) {
    this.self = self;
  }

  /**
   * Records a proposal, replacing an equal one. It forgets proposals that were based on another
   * version, because they can no longer be committed.
   *
   * @param after the number of the newest version at the time of the proposal
   */
  void add(long after, Hash manifest, ProposalSource source) {
    all.keySet().removeIf(each -> each.after() != after);
    all.put(new Proposal(after, manifest), source);
    withdrawn.removeIf(each -> each.after() != after || each.manifest().equals(manifest));
  }

  /** What was proposed of the live tree so far is not wanted any more. */
  void withdraw() {
    all.entrySet().stream()
        .filter(each -> each.getValue() == ProposalSource.LIVE_DIRECTORY)
        .forEach(each -> withdrawn.add(each.getKey()));
  }

  /** Whether a version came of such a one. */
  boolean isWithdrawn(Versions now, SetVersion version) {
    return withdrawn.stream().anyMatch(each -> cameOf(now, version, each));
  }

  /** Whether a version came of the live tree. */
  boolean made(Versions now, SetVersion version) {
    return cameOf(now, version, ProposalSource.LIVE_DIRECTORY);
  }

  /** Whether this host made a version of another directory, or of an older version. */
  boolean broughtIn(Versions now, SetVersion version) {
    return cameOf(now, version, ProposalSource.IMPORTED);
  }

  private boolean cameOf(Versions now, SetVersion version, ProposalSource source) {
    return all.entrySet().stream()
        .anyMatch(each -> each.getValue() == source && cameOf(now, version, each.getKey()));
  }

  private boolean cameOf(Versions now, SetVersion version, Proposal proposal) {
    return version.author().equals(self)
        && proposal.manifest().equals(version.manifest())
        && version.equals(now.following(proposal.after()));
  }

  /** Another version is live: what was edited before that came into one, or was put aside. */
  void clear() {
    all.clear();
  }
}
