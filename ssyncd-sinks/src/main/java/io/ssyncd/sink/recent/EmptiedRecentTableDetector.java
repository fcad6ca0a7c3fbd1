package io.ssyncd.sink.recent;

import io.ssyncd.log.concurrent.Pacer;
import io.ssyncd.session.Scope;
import io.ssyncd.source.recent.KernelTable;
import io.ssyncd.source.recent.KernelTables;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.ToLongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects xt_recent tables that were written but are now empty, because they were flushed or
 * re-created by a rule reload. In both cases a follower, or a leader without the VIP, must write
 * the replicated entries again.
 *
 * <p>A poll reads at most one row per table. It runs twice per second, or less often if it would
 * otherwise take more than 1% of the time. Not thread-safe.
 */
final class EmptiedRecentTableDetector {
  private static final Pacer PACER = new Pacer(100, Duration.ofMillis(500));

  private static final Logger log = LoggerFactory.getLogger(EmptiedRecentTableDetector.class);

  private final KernelTables tables;

  /** The tables that were already reported as empty and have had no rows since. */
  private final Set<String> reported = new HashSet<>();

  /** The missing or destroyed tables that must be written as soon as they exist. */
  private final Set<String> missing = ConcurrentHashMap.newKeySet();

  /**
   * The generation of each table that was last written without a quorum. Such a table may be
   * serving clients, so it is refilled only if it was re-created, not if its rows were deleted.
   */
  private final Map<String, Long> lastKnownGenerations = new ConcurrentHashMap<>();

  /** The generation of each table's row cache at its last write. */
  private final Map<String, Long> writtenGenerations = new ConcurrentHashMap<>();

  private long dueNanos = System.nanoTime();

  EmptiedRecentTableDetector(KernelTables tables) {
    this.tables = tables;
  }

  /** Makes a later poll return this table as soon as it exists. Thread-safe. */
  void recordMissing(String table) {
    missing.add(table);
  }

  /** Records a completed write. Any thread may call this method with the table's lock held. */
  void recordWrite(KernelTable table, boolean lastKnown) {
    missing.remove(table.name());
    if (lastKnown) {
      writtenGenerations.remove(table.name());
      lastKnownGenerations.put(table.name(), table.generation());
    } else {
      writtenGenerations.put(table.name(), table.cachedGeneration());
      lastKnownGenerations.remove(table.name());
    }
  }

  /**
   * Returns the tables that have newly become empty, or an empty set if the next poll is not due
   * yet.
   */
  Set<Scope> findNewlyEmptiedTablesIfDue() {
    long began = System.nanoTime();
    if (began - dueNanos < 0) {
      return Set.of();
    }
    Set<Scope> found = findNewlyEmptiedTables();
    long now = System.nanoTime();
    dueNanos = now + PACER.pauseNanos(now - began);
    return found;
  }

  /** Returns the tables that have newly become empty, ignoring the poll interval. */
  Set<Scope> findNewlyEmptiedTables() {
    Set<Scope> found = new HashSet<>();
    for (KernelTable table : tables.known()) {
      // Skip a locked table, because it is being written. The next poll checks it.
      if (table.lock().tryLock()) {
        try {
          // A poller that sees a re-creation first drops the cached rows, which hides the loss.
          if (takeIfOutdated(writtenGenerations, table, KernelTable::cachedGeneration)
              || takeIfOutdated(lastKnownGenerations, table, KernelTable::generation)
              || table.wasDestroyedSinceLeaderWrite()) {
            missing.add(table.name());
          } else if (!hasBecomeEmpty(table)) {
            reported.remove(table.name());
          } else if (reported.add(table.name())) {
            log.info(
                "The xt_recent table {} was re-created or flushed. Its entries will be written"
                    + " again.",
                table.name());
            found.add(Scope.table(table.name()));
          }
        } finally {
          table.lock().unlock();
        }
      }
    }
    found.addAll(drainCreatedTables());
    return found;
  }

  private Set<Scope> drainCreatedTables() {
    Set<Scope> created = new HashSet<>();
    if (missing.isEmpty()) {
      return created;
    }
    try {
      for (String name : tables.names()) {
        if (missing.remove(name)) {
          created.add(Scope.table(name));
        }
      }
    } catch (IOException e) {
      log.debug("Cannot list the xt_recent tables. The next poll retries: {}", e.toString());
    }
    return created;
  }

  private static boolean takeIfOutdated(
      Map<String, Long> generations, KernelTable table, ToLongFunction<KernelTable> current) {
    Long written = generations.get(table.name());
    return written != null
        && written != current.applyAsLong(table)
        && generations.remove(table.name(), written);
  }

  private boolean hasBecomeEmpty(KernelTable table) {
    try {
      return !lastKnownGenerations.containsKey(table.name())
          && table.knownRows() > 0
          && tables.files().isEmpty(table.name());
    } catch (NoSuchFileException e) {
      // A missing xt_recent table does not count as emptied. If an iptables rule re-creates the
      // table, a later poll finds it empty and reports it then.
      return false;
    } catch (IOException e) {
      // Log only at debug level, because the next write to the table hits the same error and
      // reports it.
      log.debug(
          "Cannot check whether the xt_recent table {} is empty: {}", table.name(), e.toString());
      return false;
    }
  }
}
