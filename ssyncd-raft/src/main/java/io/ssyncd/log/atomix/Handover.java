package io.ssyncd.log.atomix;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Delays a leadership transfer until the successor has the leader's complete log (Ongaro's
 * dissertation, section 3.10). Atomix waits only for a majority. A successor that lacks the latest
 * entry could then lose the election (Raft paper, section 5.4.1), leaving a different leader or
 * none.
 */
final class Handover {
  private static final Duration POLL = Duration.ofMillis(10);

  private final RaftContext context;

  Handover(RaftContext context) {
    this.context = context;
  }

  /**
   * Returns how long the leader waits for its successor to catch up. This is shorter than the
   * successor's {@link Embedding#requestTimeout}, so that the leader never steps down for a
   * successor that has given up.
   */
  static Duration patience(Duration electionTimeout) {
    return RequestTimeout.forElectionTimeout(electionTimeout).multipliedBy(3).dividedBy(4);
  }

  /**
   * Completes with true once the successor has all entries that the leader had at this call, or
   * immediately if this member is not the leader. Completes with false after a timeout. May be
   * called from any thread.
   */
  CompletableFuture<Boolean> mayGoTo(MemberId heir) {
    CompletableFuture<Boolean> may = new CompletableFuture<>();
    context
        .getThreadContext()
        .execute(
            () -> {
              long end = context.getLogWriter().getLastIndex();
              long patience = patience(context.getElectionTimeout()).toNanos();
              look(heir, end, System.nanoTime() + patience, may);
            });
    return may;
  }

  private void look(MemberId heir, long end, long until, CompletableFuture<Boolean> may) {
    RaftMemberContext state = context.getCluster().getMemberState(heir);
    if (context.getRole() != RaftServer.Role.LEADER
        || state == null
        || state.getMatchIndex() >= end) {
      may.complete(true);
    } else if (System.nanoTime() - until >= 0) {
      may.complete(false);
    } else {
      var unused = context.getThreadContext().schedule(POLL, () -> look(heir, end, until, may));
    }
  }
}
