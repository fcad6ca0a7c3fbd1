package io.ssyncd.node.ingest;

import io.ssyncd.node.runtime.MemberRuntime;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The ingest queue counters of one farm or record kind, accumulated over all terms since the daemon
 * started. Thread-safe.
 */
public final class IngestQueueCounters {
  private final MemberRuntime runtime;
  private final AtomicLong overflows = new AtomicLong();
  private final AtomicLong oversized = new AtomicLong();
  private final AtomicLong refused = new AtomicLong();
  private volatile int depth;
  private volatile long lastOversizedNanos;

  public IngestQueueCounters(MemberRuntime runtime) {
    this.runtime = runtime;
  }

  void countOverflow() {
    overflows.incrementAndGet();
  }

  /** Counts a change that was dropped because it does not fit into a log entry. */
  void countOversizedChange() {
    lastOversizedNanos = runtime.nanoTime();
    oversized.incrementAndGet();
  }

  /** Counts a record that was rejected, for example by a record limit. */
  void countRefusedRecord() {
    refused.incrementAndGet();
  }

  void setQueueDepth(int queuedChangeCount) {
    depth = queuedChangeCount;
  }

  public int queueDepth() {
    return depth;
  }

  public long queueOverflowCount() {
    return overflows.get();
  }

  public long oversizedChangeCount() {
    return oversized.get();
  }

  public boolean hasDroppedOversizedChangeWithin(Duration time, long nowNanos) {
    return oversized.get() > 0 && nowNanos - lastOversizedNanos < time.toNanos();
  }

  long refusedRecordCount() {
    return refused.get();
  }
}
