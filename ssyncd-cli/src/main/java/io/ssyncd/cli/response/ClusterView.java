package io.ssyncd.cli.response;

import io.ssyncd.node.Warning;
import java.util.List;
import java.util.Optional;

/** The fields that the responses to {@code status} and {@code top} have in common. */
public interface ClusterView {
  Optional<String> leader();

  boolean quorum();

  /** Returns the members, or none if the daemon is not in a cluster. */
  List<MemberView> members();

  List<WarningView> warnings();

  default List<Warning> toWarnings() {
    return warnings().stream().map(WarningView::toWarning).toList();
  }

  default boolean isActiveActive() {
    return members().stream().anyMatch(MemberView::isActiveActive);
  }

  default boolean isLeader(MemberView member) {
    return member.name().equals(leader().orElse(null));
  }
}
