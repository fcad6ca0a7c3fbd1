package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSet;
import io.ssyncd.node.ClusterLink;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * Blocks publishing while the members' settings select different files, because a member deletes
 * selected files that a version lacks. Only the file set's thread uses this class.
 *
 * <p>With the {@code only} setting, most of a directory could be deleted, and release 1.0.0 does
 * not know that setting. Every member must therefore have reported the same selection, even one
 * that is currently unreachable. The reports are stored, so that a restart during another member's
 * outage does not block publishing.
 */
final class Agreement {
  private final FileSet set;
  private final Setup own;
  private final ClusterLink link;
  private final Peers peers;
  private final SetMemory memory;

  Agreement(FileSet set, ClusterLink link, Peers peers, SetMemory memory) {
    this.set = set;
    this.own = Setup.of(set);
    this.link = link;
    this.peers = peers;
    this.memory = memory;
  }

  private List<ClusterLink.Member> others() {
    return Peers.members(link, set).stream().filter(member -> !member.self()).toList();
  }

  private boolean differs(ClusterLink.Member member) {
    MemberState its = peers.state(member, set.name());
    return its != null && its.setup().selection() != own.selection();
  }

  /** Stores the names of the members whose last reported file selection matches this member's. */
  void observe() {
    if (set.only().isEmpty()) {
      return;
    }
    Set<String> before = memory.agreed(own.selection());
    Set<String> agreed = new TreeSet<>();
    for (ClusterLink.Member member : others()) {
      if (peers.isHeard(member)
          ? peers.state(member, set.name()) != null && !differs(member)
          : before.contains(member.name())) {
        agreed.add(member.name());
      }
    }
    try {
      memory.agreed(own.selection(), agreed);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns why this member must not publish now, or an empty string if it may. */
  String objection() {
    List<String> differing =
        others().stream()
            .filter(member -> member.reachable() && differs(member))
            .map(ClusterLink.Member::name)
            .toList();
    if (!differing.isEmpty()) {
      return "the setting "
          + Setup.SELECTION
          + " differs on "
          + String.join(", ", differing)
          + ". Use the same patterns on all members, then run ssyncdctl reload";
    }
    if (set.only().isEmpty()) {
      return "";
    }
    observe();
    Set<String> agreed = memory.agreed(own.selection());
    List<String> unknown =
        others().stream()
            .map(ClusterLink.Member::name)
            .filter(name -> !agreed.contains(name))
            .toList();
    return unknown.isEmpty()
        ? ""
        : "this member cannot confirm that the file set's 'only' setting is the same on "
            + String.join(", ", unknown)
            + ", so publishing could delete files that this member's patterns do not select. Start"
            + " ssyncd with the same patterns on every member";
  }
}
