package io.ssyncd.log.atomix;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.impl.RaftContext;

/**
 * Commits what a majority holds. Atomix' leader looks at that only when an append that carried
 * entries is answered. If such an answer is lost or late, the answers to its heartbeats tell it the
 * same, and it does not look. The next entry would help; but before the first entry of its first
 * term is committed a server refuses whatever would make one, and a new cluster stands still for
 * ever. On the server's thread.
 *
 * <p>How far it comes is told to {@link HeardTimes}.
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
