package io.ssyncd.source.recent;

import io.ssyncd.node.warning.KernelWarning;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.source.polled.Reporter;
import io.ssyncd.source.polled.SourceHealth;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks which xt_recent tables exist on this host, and warns about missing ones. The kernel
 * destroys a table when its last iptables rule is removed, but the table's entries stay in the
 * replicated state. Each poller has its own instance; not thread-safe.
 */
final class RecentTableTracker {
  private static final long MISSING_CHECK_NANOS = TimeUnit.SECONDS.toNanos(5);
  private static final Logger log = LoggerFactory.getLogger(RecentTableTracker.class);

  private final KernelTables tables;
  private final SourceHealth health;
  private final Reporter reporter;
  private final Set<String> present = new TreeSet<>();
  private boolean first = true;
  private boolean stale = true;
  private long listedAt;
  private long missingCheckedAt;
  private boolean restoreNeeded;

  RecentTableTracker(KernelTables tables, SourceHealth health, Reporter reporter) {
    this.tables = tables;
    this.health = health;
    this.reporter = reporter;
  }

  /** Returns the sorted names of the tables that existed at the last listing. */
  Set<String> existingTables() {
    return present;
  }

  /**
   * Forces the next {@link #refreshTableListIfDue} to list the xt_recent directory again. Called
   * when a table's file was not found.
   */
  void markTableListStale() {
    stale = true;
  }

  /**
   * Lists the xt_recent tables again if the scan interval has passed or {@link #markTableListStale}
   * was called. Returns whether the set of tables changed.
   */
  boolean refreshTableListIfDue(long now) {
    if (!stale && now - listedAt < tables.config().interval().toNanos()) {
      return false;
    }
    stale = false;
    listedAt = now;
    List<String> names = listTables();
    boolean changed = names.size() != present.size() || !present.containsAll(names);
    if (changed) {
      forgetTablesRemovedFromKernel(names);
      names.forEach(this::trackTableIfNew);
    }
    first = false;
    if (changed || now - missingCheckedAt >= MISSING_CHECK_NANOS) {
      missingCheckedAt = now;
      warnAboutMissingTables();
    }
    return changed;
  }

  /**
   * Returns whether a new xt_recent table has appeared since the previous call, so that the
   * replicated entries must be written to it. Resets the flag.
   */
  boolean getAndClearNewTableFlag() {
    boolean appeared = restoreNeeded;
    restoreNeeded = false;
    return appeared;
  }

  private List<String> listTables() {
    try {
      List<String> names = tables.names();
      health.connected(true);
      health.clear(KernelWarning.XT_RECENT_MISSING.code());
      return names;
    } catch (IOException e) {
      health.connected(false);
      if (areAllTablesMigrated()) {
        health.clear(KernelWarning.XT_RECENT_MISSING.code());
        return List.of();
      }
      String text =
          "Cannot list the xt_recent tables. Check that the xt_recent module is loaded: " + e;
      if (health.warn(KernelWarning.XT_RECENT_MISSING.code(), "", text)) {
        log.warn(text);
      }
      return List.of();
    }
  }

  /**
   * Returns whether this host needs no xt_recent table, because it stores the entries of every
   * replicated table in another form, such as an nftables map. Returns false if no table is
   * replicated.
   */
  private boolean areAllTablesMigrated() {
    List<String> held =
        reporter.table().counts().keySet().stream()
            .filter(scope -> scope.kind() == Kind.RECENT)
            .map(Scope::name)
            .toList();
    return !held.isEmpty() && held.stream().allMatch(tables::isElsewhere);
  }

  private void forgetTablesRemovedFromKernel(List<String> existingTableNames) {
    Set<String> gone = new TreeSet<>(present);
    gone.removeAll(existingTableNames);
    for (String name : gone) {
      KernelTable table = tables.table(name);
      table.lock().lock();
      try {
        int rows = table.knownRows();
        List<RecentAddress> before = table.clearCacheAndReturnDeletedAddresses();
        RecentTableChangePublisher.publishPendingRowDeletions(table, before, reporter);
        log.warn(
            "The xt_recent table {} has disappeared. Its {} entries stay in the replicated state.",
            name,
            rows - before.size());
        table.letGo();
      } catch (IOException e) {
        log.warn(
            "Cannot close the /proc file of the removed xt_recent table {}: {}",
            name,
            e.toString());
      } finally {
        table.lock().unlock();
      }
    }
    present.removeAll(gone);
  }

  private void trackTableIfNew(String name) {
    if (present.add(name) && !first) {
      int held = reporter.table().counts().getOrDefault(Scope.table(name), 0);
      log.info(
          "The xt_recent table {} has appeared. The replicated state has {} entries for it.",
          name,
          held);
      restoreNeeded |= held > 0;
    }
  }

  private void warnAboutMissingTables() {
    health.clear(KernelWarning.TABLE_MISSING.code());
    reporter
        .table()
        .counts()
        .forEach(
            (scope, count) -> {
              String name = scope.name();
              if (scope.kind() == Kind.RECENT
                  && tables.selects(name)
                  && !present.contains(name)
                  && !tables.isElsewhere(name)) {
                health.warn(
                    KernelWarning.TABLE_MISSING.code(),
                    name,
                    "The xt_recent table "
                        + name
                        + " does not exist, because no iptables rule uses it. Its "
                        + count
                        + " entries stay in the replicated state.");
              }
            });
  }
}
