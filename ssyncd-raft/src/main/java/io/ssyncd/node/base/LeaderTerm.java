package io.ssyncd.node.base;

import io.ssyncd.node.WriteOrder;
import java.util.UUID;

/**
 * One period of this member's leadership, from its election until it steps down or a later OPEN
 * entry starts a new epoch. Fences the leader's writes to Pound and the kernel.
 *
 * <p>The fence depends on a lease, which the node thread renews while a quorum responds. A process
 * that was paused finds the lease expired and stops writing until a quorum confirms its leadership.
 *
 * <p>Thread-safe.
 */
public final class LeaderTerm implements WriteOrder.Fence {
  private final long term;
  private final UUID request = UUID.randomUUID();
  private final long electedNanos = System.nanoTime();
  private volatile long epoch;
  private volatile long leaseUntil;
  private volatile boolean over;

  /**
   * Creates the state for a newly won Raft term, with a lease that expires at the given {@link
   * System#nanoTime}.
   */
  public LeaderTerm(long term, long leaseUntilNanos) {
    this.term = term;
    this.leaseUntil = leaseUntilNanos;
  }

  public long term() {
    return term;
  }

  /** Returns the request ID of the OPEN entry, the first log entry that this leader proposes. */
  public UUID request() {
    return request;
  }

  public long electedNanos() {
    return electedNanos;
  }

  /**
   * Returns the epoch, which is the log index of this leader's OPEN entry, or 0 until that entry is
   * applied.
   */
  public long epoch() {
    return epoch;
  }

  public void opened(long index) {
    epoch = index;
  }

  public void renew(long untilNanos) {
    leaseUntil = untilNanos;
  }

  /** Marks this leadership as ended, which aborts all writes that it fences. */
  public void end() {
    over = true;
  }

  public boolean isOver() {
    return over;
  }

  @Override
  public boolean holds() {
    return !over && System.nanoTime() - leaseUntil < 0;
  }

  @Override
  public String why() {
    return over ? "this member lost leadership" : "this leader has lost contact with a quorum";
  }

  @Override
  public String toString() {
    return "term " + term + ", epoch " + (epoch == 0 ? "not open" : epoch);
  }
}
