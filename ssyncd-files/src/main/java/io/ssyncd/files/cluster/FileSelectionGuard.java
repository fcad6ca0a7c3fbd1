package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSet;
import io.ssyncd.node.ClusterLink;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * Blocks publishing a file set while the members' {@code exclude} and {@code only} patterns select
 * different files. Otherwise a member would delete local files that its own patterns select but
 * that the publisher left out of the version. Only the file set's thread uses this class.
 *
 * <p>The risk is greatest with the setting {@code only}, which release 1.0.0 does not know: most of
 * a directory could be deleted. With that setting, every member must have reported the same
 * patterns, even a member that is currently unreachable. The reports are stored on disk, so that a
 * restart during another member's outage does not block publishing.
 */
final class FileSelectionGuard {
  private final FileSet set;
  private final FileSetSettingsDigest own;
  private final ClusterLink link;
  private final FileSetPeerStates peers;
  private final FileSetStateFile stateFile;

  FileSelectionGuard(
      FileSet set, ClusterLink link, FileSetPeerStates peers, FileSetStateFile stateFile) {
    this.set = set;
    this.own = FileSetSettingsDigest.of(set);
    this.link = link;
    this.peers = peers;
    this.stateFile = stateFile;
  }

  private List<ClusterLink.Member> otherMembersHoldingSet() {
    return FileSetPeerStates.membersHoldingSet(link, set).stream()
        .filter(member -> !member.self())
        .toList();
  }

  private boolean hasDifferentSelection(ClusterLink.Member member) {
    FileSetMemberState memberState = peers.stateOf(member, set.name());
    return memberState != null
        && memberState.settingsDigest().selectionHash() != own.selectionHash();
  }

  /**
   * Stores the names of the members that last reported the same {@code exclude} and {@code only}
   * settings as this member.
   */
  void recordMatchingMembers() {
    if (set.only().isEmpty()) {
      return;
    }
    Set<String> before = stateFile.membersWithSameSelection(own.selectionHash());
    Set<String> agreed = new TreeSet<>();
    for (ClusterLink.Member member : otherMembersHoldingSet()) {
      if (peers.hasReported(member)
          ? peers.stateOf(member, set.name()) != null && !hasDifferentSelection(member)
          : before.contains(member.name())) {
        agreed.add(member.name());
      }
    }
    try {
      stateFile.saveMembersWithSameSelection(own.selectionHash(), agreed);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns why this member must not publish now, or an empty string if it may. */
  String publishBlockedReason() {
    List<String> differing =
        otherMembersHoldingSet().stream()
            .filter(member -> member.reachable() && hasDifferentSelection(member))
            .map(ClusterLink.Member::name)
            .toList();
    if (!differing.isEmpty()) {
      return "the setting "
          + FileSetSettingsDigest.SELECTION_KEY
          + " differs on "
          + String.join(", ", differing)
          + ". Use the same patterns on all members, then run ssyncdctl reload";
    }
    if (set.only().isEmpty()) {
      return "";
    }
    recordMatchingMembers();
    Set<String> agreed = stateFile.membersWithSameSelection(own.selectionHash());
    List<String> unknown =
        otherMembersHoldingSet().stream()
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
