package io.ssyncd.node.ingest;

import java.util.concurrent.atomic.AtomicLong;

/**
 * Counts the batches and changes that this member has committed as leader since the daemon started.
 * Thread-safe.
 */
public final class IngestCounters {
  private final AtomicLong mutations = new AtomicLong();
  private final AtomicLong repeated = new AtomicLong();
  private final AtomicLong duplicates = new AtomicLong();

  void countCommittedBatch(int changeCount, boolean duplicate) {

    mutations.addAndGet(changeCount);
    if (duplicate) {
      duplicates.incrementAndGet();
    }
  }

  void countRetry() {
    repeated.incrementAndGet();
  }

  /** Returns the total number of record changes in the applied batches. */
  public long committedChangeCount() {
    return mutations.get();
  }

  /** Returns how often a batch was proposed again because its commit was not confirmed. */
  public long batchRetryCount() {
    return repeated.get();
  }

  /** Returns the number of retried batches that turned out to be applied already. */
  public long duplicateBatchCount() {
    return duplicates.get();
  }
}
