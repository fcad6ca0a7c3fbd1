package io.ssyncd.log.atomix.guard;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.impl.RaftContext;
import io.ssyncd.log.atomix.base.LastContactTracker;

/**
 * Periodically advances the leader's commit index to the last entry that a majority has stored
 * (Raft paper, section 5.3).
 *
 * <p>Atomix advances the commit index only when a follower acknowledges new entries, and not on
 * heartbeat responses. In a new cluster, Atomix also accepts no requests until the first entry is
 * committed. One lost acknowledgement of that entry would therefore block the cluster forever.
 *
 * <p>Also reports commit progress to {@link LastContactTracker}. Runs on the Raft thread.
 */
public final class CommitIndexAdvancer {
  private final RaftContext context;
  private final LastContactTracker lastContact;
  private final AtomixLeaderInternals appends;

  public CommitIndexAdvancer(
      RaftContext context, LastContactTracker lastContact, AtomixLeaderInternals appends) {
    this.context = context;
    this.lastContact = lastContact;
    this.appends = appends;
  }

  public void advanceCommitIndex() {
    if (context.getRole() != RaftServer.Role.LEADER) {
      return;
    }
    if (context.getCommitIndex() < context.getLogWriter().getLastIndex()) {
      appends.commitReplicatedEntries();
    }
    recordCommitProgress();
  }

  /** Reports the commit index to {@link LastContactTracker} if this member is the leader. */
  public void recordCommitProgress() {
    if (context.isLeader()) {
      // A leader starts its term by appending an entry, so its last entry is always its own.
      long index = context.getCommitIndex();
      lastContact.recordLeaderCommitIndex(
          context.getTerm(), index, index >= context.getLogWriter().getLastIndex());
    }
  }
}
