package io.ssyncd.node.base;

import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.runtime.MemberRuntime;
import java.util.UUID;

/**
 * One period of this member's leadership. The period starts with the election, after which the
 * leader proposes its first log entry (OPEN). It ends when the member steps down or a different
 * OPEN entry is applied.
 *
 * <p>Writes to the proxies and the kernel check this object, and abort when the period has ended or
 * the leader's lease has expired. The node thread renews the lease while a quorum responds. After a
 * process pause, writes therefore stop until a quorum confirms the leadership.
 *
 * <p>Thread-safe.
 */
public final class LeaderTerm implements WriteOrder.Fence {
  private final MemberRuntime runtime;
  private final long term;
  private final UUID openRequestId;
  private final long electedNanos;
  private volatile long epoch;
  private volatile long leaseExpiryNanos;
  private volatile boolean ended;

  /**
   * Creates the state for a newly won Raft term, with a lease that expires at the given {@link
   * MemberRuntime#nanoTime}.
   */
  public LeaderTerm(MemberRuntime runtime, long term, long leaseUntilNanos) {
    this.runtime = runtime;
    this.openRequestId = runtime.newId();
    this.electedNanos = runtime.nanoTime();
    this.term = term;
    this.leaseExpiryNanos = leaseUntilNanos;
  }

  public long term() {
    return term;
  }

  /** Returns the request ID of the OPEN entry, the first log entry that this leader proposes. */
  public UUID firstEntryRequestId() {
    return openRequestId;
  }

  public long electedAtNanos() {
    return electedNanos;
  }

  /**
   * Returns this leader's epoch, which is the log index of its first entry (OPEN), or 0 until that
   * entry is applied.
   */
  public long firstEntryIndex() {
    return epoch;
  }

  public void setFirstEntryIndex(long index) {
    epoch = index;
  }

  public void renewLease(long untilNanos) {
    leaseExpiryNanos = untilNanos;
  }

  /**
   * Marks this period of leadership as ended, which aborts the leader's writes to the proxies and
   * the kernel.
   */
  public void end() {
    ended = true;
  }

  public boolean hasEnded() {
    return ended;
  }

  @Override
  public boolean holds() {
    return !ended && runtime.nanoTime() - leaseExpiryNanos < 0;
  }

  @Override
  public String why() {
    return ended ? "this member lost leadership" : "this leader has lost contact with a quorum";
  }

  @Override
  public String toString() {
    return "term " + term + ", epoch " + (epoch == 0 ? "not open" : epoch);
  }
}
