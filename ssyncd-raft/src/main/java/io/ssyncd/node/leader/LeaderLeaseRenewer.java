package io.ssyncd.node.leader;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.Role;
import io.ssyncd.node.base.LeaderTerm;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Renews the leader's lease while a quorum responds (Ongaro's dissertation, section 6.2). The node
 * thread calls this class several times per lease period. A late call means that the process was
 * paused, for example by SIGSTOP or garbage collection. Another member may have been elected
 * meanwhile, so the lease is then renewed only after a read barrier confirms leadership. Confined
 * to the node thread.
 */
public final class LeaderLeaseRenewer {
  private static final Logger log = LoggerFactory.getLogger(LeaderLeaseRenewer.class);

  private final MemberRuntime runtime;
  private final ReplicatedLog raft;
  private final NodeLoop loop;
  private final Duration lease;
  private long lastTick;
  private @Nullable LeaderTerm unconfirmedTerm;
  private boolean barrierInFlight;
  private @Nullable LeaderTerm lastTickTerm;

  public LeaderLeaseRenewer(
      MemberRuntime runtime, ReplicatedLog raft, NodeLoop loop, Duration lease) {
    this.runtime = runtime;
    this.lastTick = runtime.nanoTime();
    this.raft = raft;
    this.loop = loop;
    this.lease = lease;
  }

  /** Renews the lease if possible. Call several times per lease period. */
  public void tick(LogStatus status, @Nullable LeaderTerm leaderTerm) {
    long now = runtime.nanoTime();
    // Ignore the gap before a term's first tick, because idle followers tick only every 500 ms.
    // The gap does count if the term's initial lease has already expired.
    boolean justElected =
        leaderTerm != null && !leaderTerm.equals(lastTickTerm) && leaderTerm.holds();
    long gap = justElected ? 0 : now - lastTick;
    lastTick = now;
    lastTickTerm = leaderTerm;
    if (leaderTerm == null || status.role() != Role.LEADER || status.term() != leaderTerm.term()) {
      return;
    }
    if (gap > lease.toNanos()) {
      log.warn(
          "This member was paused for {} ms while it was the leader. Check this host for overload,"
              + " swapping or long garbage collections.",
          gap / 1_000_000);
      unconfirmedTerm = leaderTerm;
    }
    if (leaderTerm.equals(unconfirmedTerm)) {
      confirmLeadership(leaderTerm);
    } else if (status.quorum()) {
      leaderTerm.renewLease(now + lease.toNanos());
    }
  }

  private void confirmLeadership(LeaderTerm leaderTerm) {
    if (barrierInFlight) {
      return;
    }
    barrierInFlight = true;
    var unused =
        raft.barrier()
            .whenComplete(
                (index, error) ->
                    loop.execute(
                        () -> {
                          barrierInFlight = false;
                          if (error == null && leaderTerm.equals(unconfirmedTerm)) {
                            unconfirmedTerm = null;
                          }
                        }));
  }
}
