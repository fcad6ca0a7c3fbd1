package io.ssyncd.sink.pound;

import io.ssyncd.node.Reason;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.source.pound.PoundFarm;
import io.ssyncd.source.pound.PoundLink;
import io.ssyncd.table.TableView;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** Queues the sessions that Pound has lost for the next write, and counts them. Thread-safe. */
final class LostPoundSessionTracker {
  /**
   * The number of lost sessions at which a standby rewrites them early. Rewriting this many during
   * a failover would use much of the one second that a failover may take.
   */
  private static final int FAILOVER_DELAY_THRESHOLD = 2_000;

  private final PoundLink link;
  private final DirtySessionKeys pending;
  private final AtomicInteger count = new AtomicInteger();

  /**
   * The replicated state, used to check whether a session that Pound dropped has expired anyway.
   * Non-null only if the last write to Pound was a follower's background write.
   */
  private volatile @Nullable TableView standbyTable;

  LostPoundSessionTracker(PoundLink link, DirtySessionKeys pending) {
    this.link = link;
    this.pending = pending;
  }

  /**
   * Resets the count of lost sessions. Call this method just before a write to Pound drains the
   * queue of changed sessions.
   */
  void onWriteStarting(WriteOrder order) {
    standbyTable = order.routine() ? order.table() : null;
    count.set(0);
  }

  /**
   * Queues a session that Pound deleted or did not store, so that the next write restores it. A
   * standby skips a session that has also expired in the replicated state. This saves CPU time,
   * because Pound expires a minute's worth of sessions at once.
   */
  void add(HttpKey key) {
    TableView table = standbyTable;
    PoundFarm farm = link.farm().running();
    long nowMs = link.config().clock().clusterMillis();
    if (table == null
        || farm == null
        || DirtySessionKeys.lookUpRecords(Set.of(key), table, farm).stream()
            .anyMatch(record -> farm.refusal((HttpSession) record, nowMs) != Reason.EXPIRED)) {
      pending.add(key);
      count.incrementAndGet();
    }
  }

  /** Returns whether this standby's Pound has lost enough sessions to delay a failover. */
  boolean wouldDelayFailover() {
    return standbyTable != null && count.get() >= FAILOVER_DELAY_THRESHOLD;
  }
}
