package io.ssyncd.log.atomix;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.impl.RaftContext;

/**
 * Periodically advances the leader's commit index to the entries that a majority has stored (Raft
 * paper, section 5.3). Atomix does so only on a response to an append with entries, and not on
 * heartbeat responses. If that response is lost for a new cluster's first entry, the cluster would
 * hang forever, because Atomix accepts no requests until that entry is committed.
 *
 * <p>Also reports commit progress to {@link HeardTimes}. Runs on the Raft thread.
 */
final class CommitCheck {
  private final RaftContext context;
  private final HeardTimes heard;
  private final LeaderAppends appends;

  CommitCheck(RaftContext context, HeardTimes heard, LeaderAppends appends) {
    this.context = context;
    this.heard = heard;
    this.appends = appends;
  }

  void tick() {
    if (context.getRole() != RaftServer.Role.LEADER) {
      return;
    }
    if (context.getCommitIndex() < context.getLogWriter().getLastIndex()) {
      appends.commit();
    }
    heard.leaderCommitted(context.getTerm(), context.getCommitIndex());
  }
}
