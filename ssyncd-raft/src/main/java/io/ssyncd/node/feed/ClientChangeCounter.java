package io.ssyncd.node.feed;

import java.util.function.LongSupplier;

/**
 * Counts a proxy's session changes, except a few while the member is being probed. A probe
 * refreshes its own session, which would otherwise look like client traffic on a standby.
 * Thread-safe.
 */
final class ClientChangeCounter {
  /** More changes than this between two steps of a round come from clients. */
  static final int MAX_CHANGES_BY_PROBES = 32;

  private final LongSupplier allChanges;
  private long allowance;
  private long allAtLastCount;
  private long ignored;

  ClientChangeCounter(LongSupplier allChanges) {
    this.allChanges = allChanges;
  }

  synchronized long count() {
    long all = allChanges.getAsLong();
    if (all < allAtLastCount) {
      ignored = 0; // A reopened endpoint counts from zero.
    } else {
      long byProbes = Math.min(allowance, all - allAtLastCount);
      allowance -= byProbes;
      ignored += byProbes;
    }
    allAtLastCount = all;
    return all - ignored;
  }

  synchronized void setBeingProbed(boolean now) {
    if (now || allowance > 0) {
      long unused = count();
      allowance = now ? MAX_CHANGES_BY_PROBES : 0;
    }
  }
}
