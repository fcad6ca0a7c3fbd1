package io.ssyncd.log.atomix.guard;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.impl.RaftContext;
import io.ssyncd.log.atomix.base.LastContactTracker;

/**
 * Periodically advances the leader's commit index to the entries that a majority has stored (Raft
 * paper, section 5.3). Atomix does so only on a response to an append with entries, and not on
 * heartbeat responses. If that response is lost for a new cluster's first entry, the cluster would
 * hang forever, because Atomix accepts no requests until that entry is committed.
 *
 * <p>Also reports commit progress to {@link LastContactTracker}. Runs on the Raft thread.
 */
public final class CommitCheck {
  private final RaftContext context;
  private final LastContactTracker lastContact;
  private final LeaderAppenderAccess appends;

  public CommitCheck(
      RaftContext context, LastContactTracker lastContact, LeaderAppenderAccess appends) {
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
    lastContact.recordOwnCommitAsLeader(context.getTerm(), context.getCommitIndex());
  }
}
