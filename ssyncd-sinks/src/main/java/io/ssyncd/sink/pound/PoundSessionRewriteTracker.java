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
final class PoundSessionRewriteTracker {
  /**
   * The number of replicated sessions that a standby's Pound may lose before ssyncd rewrites them
   * without waiting for the next scheduled write. Sessions that are still missing at a failover
   * must be written then. This limit lets the failover finish within one second.
   */
  private static final int FAILOVER_DELAY_THRESHOLD = 2_000;

  private final PoundLink link;
  private final DirtySessionKeys pending;
  private final AtomicInteger count = new AtomicInteger();

  /**
   * The replicated state, if the last write to Pound was a follower's background write; otherwise
   * null. It is used to look up a session that Pound has deleted. A session that has also expired
   * in the replicated state need not be written again.
   */
  private volatile @Nullable TableView standbyTable;

  PoundSessionRewriteTracker(PoundLink link, DirtySessionKeys pending) {
    this.link = link;
    this.pending = pending;
  }

  /**
   * Resets the count of sessions that Pound has lost, because the upcoming write will restore them.
   * Call this method just before the write calls {@link DirtySessionKeys#drain}.
   */
  void resetLostSessionCountBeforeWrite(WriteOrder order) {
    standbyTable = order.routine() ? order.table() : null;
    count.set(0);
  }

  /**
   * Queues a session that Pound deleted or did not store, so that the next write restores it.
   *
   * <p>If this member is a standby, it skips a session that has also expired in the replicated
   * state. That saves CPU time, because Pound deletes expired sessions in large batches, once a
   * minute.
   */
  void queueForRewriteUnlessExpiredOnStandby(HttpKey key) {
    TableView table = standbyTable;
    PoundFarm farm = link.farm().running();
    long nowMs = link.config().clock().clusterTimeMillis();
    if (table == null
        || farm == null
        || DirtySessionKeys.lookUpRecords(Set.of(key), table, farm).stream()
            .anyMatch(record -> farm.refusal((HttpSession) record, nowMs) != Reason.EXPIRED)) {
      pending.add(key);
      count.incrementAndGet();
    }
  }

  /** Returns whether this standby's Pound has lost enough sessions to delay a failover. */
  boolean shouldDelayFailoverForLostSessions() {
    return standbyTable != null && count.get() >= FAILOVER_DELAY_THRESHOLD;
  }
}
