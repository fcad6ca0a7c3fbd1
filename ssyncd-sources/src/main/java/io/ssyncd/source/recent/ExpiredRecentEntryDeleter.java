package io.ssyncd.source.recent;

import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.Scope;
import io.ssyncd.source.polled.Reporter;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;

/**
 * Deletes an expired xt_recent entry from the replicated state once the local kernel table no
 * longer holds it. The kernel lacks such an entry in two cases: ssyncd removed the row when the
 * entry expired, or the entry was too old to be written at all.
 *
 * <p>Only existing tables with a configured entry lifetime are checked. Each poller has its own
 * instance. Not thread-safe.
 */
final class ExpiredRecentEntryDeleter {
  /** Extra time before an expired entry is deleted, because the members' clocks differ slightly. */
  static final Duration GRACE = Duration.ofSeconds(10);

  private static final long SCAN_INTERVAL_NANOS = Duration.ofSeconds(1).toNanos();

  private final KernelTables tables;
  private final Reporter reporter;
  private boolean hasRun;
  private long lastRunNanos;

  ExpiredRecentEntryDeleter(KernelTables tables, Reporter reporter) {
    this.tables = tables;
    this.reporter = reporter;
  }

  /** Deletes the expired entries of the given tables, at most once per second. */
  void deleteExpiredEntriesIfDue(Set<String> tableNames, long nowNanos) {
    if (hasRun && nowNanos - lastRunNanos < SCAN_INTERVAL_NANOS) {
      return;
    }
    hasRun = true;
    lastRunNanos = nowNanos;
    for (String name : tableNames) {
      Optional<Duration> persistence = tables.policy(name).persistence();
      if (persistence.isPresent()) {
        deleteExpiredEntriesAbsentFromKernel(tables.table(name), persistence.get());
      }
    }
  }

  private void deleteExpiredEntriesAbsentFromKernel(KernelTable table, Duration entryLifetime) {
    if (!table.lock().tryLock()) {
      // Another thread is writing the table, so its expired entries are left for the next run.
      return;
    }
    try {
      long until = tables.overUntil(entryLifetime.plus(GRACE));
      reporter
          .table()
          .visitExpiryCandidates(
              Scope.table(table.name()),
              until,
              template -> 0,
              record -> {
                boolean gone =
                    record instanceof RecentEntry entry
                        && entry.lastSeenMs() <= until
                        && table.known(RecentAddress.of(entry.key().address())) == null;
                return !gone || reporter.delete(record.key());
              });
    } finally {
      table.lock().unlock();
    }
  }
}
