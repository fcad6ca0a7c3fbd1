package io.ssyncd.log;

import org.jspecify.annotations.Nullable;

/**
 * Receives Raft state changes. The log's threads call one method at a time, and the methods must
 * not block.
 */
public interface LogListener {
  /**
   * Called when this member's Raft role changes.
   *
   * @param role the new role
   * @param term the current term
   */
  void roleChanged(Role role, long term);

  /**
   * Called when the known leader changes.
   *
   * @param leader the leader's name, or null if no leader is known
   * @param term the current term
   */
  void leaderChanged(@Nullable String leader, long term);

  /**
   * Called when the log has stopped after a fatal error. The log does not restart in this process.
   *
   * @param reason a message for the operator with the cause and the remedy
   */
  void halted(String reason);
}
