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

  /** Of each, whether it is the live tree. */
  private final Map<Proposal, Boolean> all = new HashMap<>();

  /** Of edits that were undone here since: the log may yet commit one, once it has a majority. */
  private final Set<Proposal> withdrawn = new HashSet<>();

  private record Proposal(long after, Hash manifest) {}

  /** None yet, of this member. */
  Proposals(String self) {
    this.self = self;
  }

  /**
   * Remembers one. Those that another version has come before will be none.
   *
   * @param after the newest version before it
   * @param live whether it is the live tree; of two that are alike the second counts
   */
  void add(long after, Hash manifest, boolean live) {
    all.keySet().removeIf(each -> each.after() != after);
    all.put(new Proposal(after, manifest), live);
    withdrawn.removeIf(each -> each.after() != after || each.manifest().equals(manifest));
  }

  /** What was proposed of the live tree so far is not wanted any more. */
  void withdraw() {
    all.entrySet().stream()
        .filter(Map.Entry::getValue)
        .forEach(each -> withdrawn.add(each.getKey()));
  }

  /** Whether a version came of such a one. */
  boolean isWithdrawn(Versions now, SetVersion version) {
    return withdrawn.stream().anyMatch(each -> cameOf(now, version, each));
  }

  /** Whether a version came of the live tree. */
  boolean made(Versions now, SetVersion version) {
    return cameOf(now, version, true);
  }

  /** Whether this host made a version of another directory, or of an older version. */
  boolean broughtIn(Versions now, SetVersion version) {
    return cameOf(now, version, false);
  }

  private boolean cameOf(Versions now, SetVersion version, boolean live) {
    return all.entrySet().stream()
        .anyMatch(each -> each.getValue() == live && cameOf(now, version, each.getKey()));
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
