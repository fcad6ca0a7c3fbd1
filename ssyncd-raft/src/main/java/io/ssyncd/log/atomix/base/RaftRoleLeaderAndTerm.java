package io.ssyncd.log.atomix.base;

import io.ssyncd.log.Role;
import org.jspecify.annotations.Nullable;

/**
 * An immutable copy of a Raft server's role, leader and term.
 *
 * @param leader the leader's name, or null if no leader is known
 */
public record RaftRoleLeaderAndTerm(Role role, @Nullable String leader, long term) {
  public static final RaftRoleLeaderAndTerm NONE =
      new RaftRoleLeaderAndTerm(Role.INACTIVE, null, 0);
}
