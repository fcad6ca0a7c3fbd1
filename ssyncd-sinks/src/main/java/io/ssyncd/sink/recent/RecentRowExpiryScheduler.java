package io.ssyncd.sink.recent;

import io.ssyncd.log.concurrent.Pacer;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.KernelWarning;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.source.recent.KernelTable;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.source.recent.RecentAddress;
import io.ssyncd.source.recent.RecentRow;
import io.ssyncd.source.recent.TableFiles;
import io.ssyncd.source.recent.TablePolicy;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes expired rows that ssyncd wrote to xt_recent tables, on kernels that cannot restore
 * timestamps. Such a kernel stamps a row with the time of the write, so the iptables rules would
 * match the row for too long. Thread-safe.
 *
 * <ul>
 *   <li>Rows are removed only if the rules or {@code recent.policies} set a lifetime for the table.
 *   <li>A periodic sweep removes a row within half a second after its replicated entry expires, and
 *       never earlier. Sweeps run less often if they would otherwise take more than 10% of the
 *       time.
 *   <li>A row stays if a packet has refreshed it or its replicated entry is newer. However, a
 *       packet that arrives between the check and the removal does not save the row.
 * </ul>
 *
 * <p>There is no queue of removals. Each sweep searches the cache of rows that this member wrote;
 * see {@link KernelTable#stampedUntil}. Writing a row again therefore does not postpone its
 * removal, destroying a table cancels its removals, and a leader change has no effect.
 *
 * <p>A daemon restart empties the cache. Rows written before the restart are tracked again once a
 * write finds them, at the latest when this member becomes leader.
 */
final class RecentRowExpiryScheduler implements AutoCloseable {
  /**
   * The maximum number of xt_recent rows that ssyncd tracks in order to remove them when they
   * expire. Rows beyond this limit stay until the kernel drops them.
   */
  static final long MAX_PENDING_ROWS = 1_000_000;

  /** Paces the scans for expired rows by their duration. */
  private static final Pacer PACER = new Pacer(10, Duration.ofMillis(500), Duration.ofMinutes(1));

  private static final Logger log = LoggerFactory.getLogger(RecentRowExpiryScheduler.class);

  private final KernelTables tables;
  private final AtomicLong waiting = new AtomicLong();
  private final AtomicLong overflowCount = new AtomicLong();
  private volatile @Nullable TableView cluster;
  private volatile @Nullable Warning warning;
  private final ScheduledExecutorService thread =
      Executors.newSingleThreadScheduledExecutor(Threads.daemonFactory("recent-removals"));

  RecentRowExpiryScheduler(KernelTables tables) {
    this.tables = tables;
  }

  /**
   * Called at the start of each write to the xt_recent tables. Stores the replicated state, and
   * starts the periodic removal of expired rows.
   */
  synchronized void start(TableView replicatedState) {
    boolean first = cluster == null;
    cluster = replicatedState;
    if (first) {
      scheduleRemovalOfExpiredRows(PACER.minPause().toMillis());
    }
  }

  /**
   * Tracks a written row, so that it can be removed when its replicated entry expires. Call this
   * method if the kernel stamped the row with the current time instead of the entry's timestamps.
   * The caller must hold the table's lock.
   */
  void trackWrittenRow(KernelTable table, RecentRow row, RecentEntry entry) {
    boolean limited = lifetimeOf(table).isPresent();
    if (limited && waiting.get() >= MAX_PENDING_ROWS) {
      overflowCount.incrementAndGet();
      table.written(row, entry);
      return;
    }
    table.stamped(row, entry);
    waiting.addAndGet(limited ? 1 : 0);
  }

  /**
   * Returns the number of the table's rows that await removal. The caller must hold the table's
   * lock.
   */
  int countRowsAwaitingRemoval(KernelTable table) {
    return lifetimeOf(table).isEmpty()
        ? 0
        : table.stampedUntil(Long.MAX_VALUE, tables.clock().width()).size();
  }

  NodeStatus.QueueStatus expiredRowRemovalQueueStatus() {
    return new NodeStatus.QueueStatus(
        "removals recent", waiting.get(), MAX_PENDING_ROWS, overflowCount.get());
  }

  /** Returns the warning about a failed removal in the last sweep, or null. */
  @Nullable Warning removalFailureWarning() {
    return warning;
  }

  private Optional<Duration> lifetimeOf(KernelTable table) {
    return tables.policy(table.name()).persistence();
  }

  private synchronized void scheduleRemovalOfExpiredRows(long pauseMs) {
    if (!thread.isShutdown()) {
      var unused =
          thread.schedule(this::removeExpiredRowsAndReschedule, pauseMs, TimeUnit.MILLISECONDS);
    }
  }

  private void removeExpiredRowsAndReschedule() {
    long began = System.nanoTime();
    try {
      removeExpiredRows();
    } catch (InterruptedException e) {
      // The thread is interrupted only when this scheduler is closed, so no further sweep will run.
      Thread.currentThread().interrupt();
    } catch (RuntimeException e) {
      log.error("Unexpected error while removing expired entries from the xt_recent tables.", e);
    }
    long tookMs = (System.nanoTime() - began) / 1_000_000;
    scheduleRemovalOfExpiredRows(PACER.pauseMillis(tookMs));
  }

  void removeExpiredRows() throws InterruptedException {
    TableView replicatedState = cluster;
    if (replicatedState == null) {
      return;
    }
    long left = 0;
    Warning failure = null;
    for (KernelTable table : tables.known()) {
      Optional<Duration> persistence = lifetimeOf(table);
      if (persistence.isPresent()) {
        table.lock().lockInterruptibly();
        try {
          removeExpiredRows(table, persistence.get(), replicatedState);
        } catch (IOException e) {
          failure = failureWarning(table, e);
        } finally {
          left += countRowsAwaitingRemoval(table);
          table.lock().unlock();
        }
      }
    }
    waiting.set(left);
    warning = failure;
  }

  private static Warning failureWarning(KernelTable table, IOException why) {
    String text =
        "Cannot remove expired entries from the xt_recent table "
            + table.name()
            + ", so iptables rules keep matching them for too long: "
            + why;
    return KernelWarning.REMOVAL_FAILED.createWarning(text);
  }

  private void removeExpiredRows(
      KernelTable table, Duration entryLifetime, TableView replicatedState) throws IOException {
    long until = tables.overUntil(entryLifetime);
    List<RecentAddress> due = new ArrayList<>();
    for (RecentEntry entry : table.stampedUntil(until, tables.clock().width())) {
      if (replicatedState.get(entry.key()) instanceof RecentEntry now && now.lastSeenMs() > until) {
        table.standsFor(now);
      } else {
        due.add(RecentAddress.of(entry.key().address()));
      }
    }
    if (!due.isEmpty()) {
      removeRowsUnlessRefreshed(table, due);
    }
  }

  private void removeRowsUnlessRefreshed(KernelTable table, List<RecentAddress> expiredAddresses)
      throws IOException {
    int removed = 0;
    try (TableFiles.Commands commands = tables.files().open(table.name())) {
      Map<RecentAddress, RecentRow> rows = tables.read(table.name());
      StockModuleRecentWriter stock =
          new StockModuleRecentWriter(commands, TablePolicy.Hits.PRESENCE);
      for (RecentAddress address : expiredAddresses) {
        RecentRow row = rows.get(address);
        if (row != null && table.isOwn(row, tables.clock().width())) {
          stock.remove(address);
          table.removed(address);
          removed++;
        } else {
          table.settled(address);
        }
      }
    } catch (NoSuchFileException e) {
      expiredAddresses.forEach(
          table::settled); // The table was destroyed, so its rows need no removal.
    }
    if (removed > 0) {
      log.info("Removed {} expired entries from the xt_recent table {}.", removed, table.name());
    }
  }

  /**
   * Stops the background removal of expired xt_recent rows. The remaining rows then match iptables
   * rules for too long, because the kernel counts their age from the time when ssyncd wrote them.
   */
  @Override
  public synchronized void close() {
    thread.shutdownNow();
  }
}
