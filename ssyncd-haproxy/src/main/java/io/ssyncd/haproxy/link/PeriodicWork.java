package io.ssyncd.haproxy.link;

import io.ssyncd.node.peer.ProposalChannel;
import java.util.concurrent.TimeUnit;

/** What the link does twice a second, besides its heartbeat. Guarded by the connection's lock. */
final class PeriodicWork {
  /** A daemon without a quorum reads its own log after this time, because it must share entries. */
  private static final long REPLICA_DELAY_NANOS = TimeUnit.SECONDS.toNanos(2);

  final SyncMark mark;
  private final PeerSession session;
  private final LocalTables tables;
  private final MemberState member;
  private final ExpirySweep sweep;
  private volatile boolean loading;

  PeriodicWork(PeerSession session) {
    this.session = session;
    this.tables = session.tables;
    this.member = tables.member;
    this.mark = new SyncMark(tables);
    this.sweep = new ExpirySweep(tables);
  }

  /** Ends with a barrier. */
  void run(boolean writing) {
    tables.onTick();
    member.erasures.retry();
    loadReplicaIfOverdue();
    if (session.isReady() && !writing) {
      mark.onTick();
    }
    mark.onBarrierSent(tables.out.sendBarrier());
    // During a read, HAProxy holds back the live updates that could refresh an expiring record.
    if (session.isReady() && !session.isReading()) {
      sweep.run();
    }
  }

  private void loadReplicaIfOverdue() {
    ProposalChannel channel = member.proposer.channel();
    if (channel == null
        || loading
        || member.proposer.hasReplica()
        || tables.nanosSinceConnected() < REPLICA_DELAY_NANOS) {
      return;
    }
    loading = true;
    member.runtime.start(
        "ssyncd-haproxy-replica",
        () -> {
          try {
            if (channel.loadLastKnownState()) {
              member.link.resync();
            }
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          } finally {
            loading = false;
          }
        });
  }
}
