package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSet;
import io.ssyncd.node.ClusterLink;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * Blocks publishing while members disagree on which files belong to a file set. The settings {@code
 * exclude} and {@code only} select those files. If the settings differed, a member would delete its
 * local files that the publisher had left out.
 *
 * <p>Normally, only reachable members are compared. If the allowlist {@code only} is set, every
 * member must have confirmed the same patterns, even one that is unreachable now. A member without
 * the allowlist would treat all unlisted files as deleted. The confirmations are stored on disk, so
 * that they survive a restart.
 *
 * <p>Used only by the file set's thread.
 */
final class FileFilterConsistencyCheck {

  private final FileSet set;
  private final FileSetSettingsDigest own;
  private final FileSetPeerStates peers;
  private final FileSetStateFile stateFile;

  FileFilterConsistencyCheck(FileSet set, FileSetPeerStates peers, FileSetStateFile stateFile) {
    this.set = set;
    this.own = FileSetSettingsDigest.of(set);
    this.peers = peers;
    this.stateFile = stateFile;
  }

  private boolean hasDifferentFileFilters(ClusterLink.Member member) {
    FileSetMemberState memberState = peers.stateOf(member, set.name());
    return memberState != null
        && memberState.settingsDigest().fileFilterHash() != own.fileFilterHash();
  }

  /**
   * Stores the names of the members that last reported the same {@code exclude} and {@code only}
   * settings as this member.
   */
  void saveMembersWithSameFileFilters() {
    if (set.only().isEmpty()) {
      return;
    }
    Set<String> before = stateFile.membersWithSameFileFilters(own.fileFilterHash());
    Set<String> agreed = new TreeSet<>();
    for (ClusterLink.Member member : peers.otherMembersAssignedToFileSet(set)) {
      if (peers.hasReported(member)
          ? peers.stateOf(member, set.name()) != null && !hasDifferentFileFilters(member)
          : before.contains(member.name())) {
        agreed.add(member.name());
      }
    }
    try {
      stateFile.saveMembersWithSameFileFilters(own.fileFilterHash(), agreed);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns why this member must not publish now, or an empty string if it may. */
  String findReasonNotToPublish() {
    List<String> differing =
        peers.otherMembersAssignedToFileSet(set).stream()
            .filter(member -> member.reachable() && hasDifferentFileFilters(member))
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
    saveMembersWithSameFileFilters();
    Set<String> agreed = stateFile.membersWithSameFileFilters(own.fileFilterHash());
    List<String> unknown =
        peers.otherMembersAssignedToFileSet(set).stream()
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
