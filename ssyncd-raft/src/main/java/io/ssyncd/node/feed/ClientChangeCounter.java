package io.ssyncd.node.feed;

import java.util.function.LongSupplier;

/**
 * Counts a proxy's session changes, except while the member is being probed. A probe refreshes its
 * own session, which would otherwise look like client traffic on a standby. Thread-safe.
 */
final class ClientChangeCounter {
  private final LongSupplier allChanges;
  private boolean probed;
  private long allAtLastCount;
  private long ignored;

  ClientChangeCounter(LongSupplier allChanges) {
    this.allChanges = allChanges;
  }

  synchronized long count() {
    long all = allChanges.getAsLong();
    if (all < allAtLastCount) {
      ignored = 0; // A reopened endpoint counts from zero.
    } else if (probed) {
      ignored += all - allAtLastCount;
    }
    allAtLastCount = all;
    return all - ignored;
  }

  synchronized void setBeingProbed(boolean now) {
    if (now != probed) {
      long unused = count();
      probed = now;
    }
  }
}
