package io.ssyncd.node.ingest;

import io.ssyncd.node.NodeStatus;
import io.ssyncd.table.packed.LowWatermark;
import java.util.function.LongSupplier;

/**
 * One limit on the replicated state, such as the number of Pound sessions. After this member has
 * rejected a record, the limit counts as full until usage falls below the low watermark. Rejected
 * records are not read again before then, so a failover would still lose them. Thread-safe.
 */
public final class CapacityLimit {

  private final LongSupplier used;
  private final LongSupplier max;
  private boolean awaitingLowWatermark;
  private long rejected;

  CapacityLimit(LongSupplier used, LongSupplier max) {
    this.used = used;
    this.max = max;
  }

  public long used() {
    return used.getAsLong();
  }

  public long max() {
    return max.getAsLong();
  }

  /**
   * Returns whether usage is at the limit, or rejected records still wait for the low watermark.
   */
  public synchronized boolean isFull() {
    boolean atLimit = used() >= max();
    // A rejection precedes the commit of the batch that fills the state. A call in between may
    // clear the flag, so set it again at the limit.
    awaitingLowWatermark =
        atLimit ? rejected > 0 : awaitingLowWatermark && !LowWatermark.isBelow(used(), max());
    return atLimit || awaitingLowWatermark;
  }

  /** Returns how many changes this member has rejected at this limit since it started. */
  private synchronized long rejectedCount() {
    return rejected;
  }

  public NodeStatus.QueueStatus toQueueStatus(String name) {
    return new NodeStatus.QueueStatus(name, used(), max(), rejectedCount());
  }

  synchronized void recordRejection() {
    awaitingLowWatermark = true;
    rejected++;
  }
}
