package io.ssyncd.node.leader;

import io.ssyncd.log.LogStatus;
import io.ssyncd.node.base.LeaderTerm;
import java.time.Duration;

/**
 * Decides whether the leader may ingest, that is, replicate the changes of its local Pound and
 * kernel. Ingest requires a quorum and the VIP on this host. In addition, the replicated records
 * must have been restored to all sinks (Pound, xt_recent, nftables), or {@code promotion.deadline}
 * must have passed. Confined to the node thread.
 */
final class IngestPreconditions {
  private final Duration deadline;
  private boolean quorum = true;
  private boolean vipHere = true;
  private boolean closed;

  /**
   * @param deadline how long after its election the leader waits for all records to be restored.
   *     After that time, it replicates the local changes of each farm that is restored, without
   *     waiting for the others.
   */
  IngestPreconditions(Duration deadline) {
    this.deadline = deadline;
  }

  /** Assumes a quorum at the start of a term, because winning the election required one. */
  void onElected() {
    quorum = true;
  }

  /**
   * Updates the quorum and VIP conditions.
   *
   * @param holdsVip whether the VIP is on this host
   */
  void updateQuorumAndVipConditions(LogStatus status, boolean holdsVip) {
    quorum = status.quorum();
    vipHere = holdsVip;
  }

  /** Permanently forbids replicating local changes. Called at shutdown. */
  void close() {
    closed = true;
  }

  boolean isShuttingDown() {
    return closed;
  }

  /**
   * Returns whether the leader may replicate local changes. This requires a quorum and the VIP. In
   * addition, all replicated records must be restored on this host, or the promotion deadline must
   * have passed.
   *
   * @param allRecordsRestored whether the replicated records have been restored to all local
   *     proxies and kernel tables
   */
  boolean mayIngest(LeaderTerm leaderTerm, boolean allRecordsRestored) {
    return quorum
        && vipHere
        && !closed
        && (allRecordsRestored || hasPromotionDeadlinePassed(leaderTerm));
  }

  private boolean hasPromotionDeadlinePassed(LeaderTerm leaderTerm) {
    return System.nanoTime() - leaderTerm.electedAtNanos() >= deadline.toNanos();
  }

  /**
   * Returns why the leader may not replicate its local changes, assuming that it has finished
   * restoring the records to Pound and the kernel.
   */
  String explainWhyIngestIsBlocked() {
    if (closed) {
      return "this member is shutting down";
    }
    return quorum ? "this host does not hold the VIP" : "there is no quorum";
  }
}
