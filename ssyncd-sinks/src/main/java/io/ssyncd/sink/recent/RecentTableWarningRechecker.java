package io.ssyncd.sink.recent;

import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.warning.KernelWarning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.table.TableView;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether the cause of a warning from an earlier write to an xt_recent table still exists.
 * The warning cannot simply stay until the next write, because a follower may not write for months.
 * An operator may have fixed the cause long before, by clearing the table or loading rules.
 * Thread-safe.
 */
final class RecentTableWarningRechecker {
  private final KernelTables tables;
  private volatile @Nullable TableView cluster;

  RecentTableWarningRechecker(KernelTables tables) {
    this.tables = tables;
  }

  /** Remembers the replicated state for later checks. Called at the start of each write. */
  void setReplicatedState(TableView table) {
    cluster = table;
  }

  boolean isWarningResolved(String code, String table) {
    TableView replicatedState = cluster;
    if (replicatedState == null) {
      return false;
    }
    if (!(WarningCatalogue.find(code).orElseThrow() instanceof KernelWarning warning)) {
      return replicatedState.count(Kind.RECENT) == 0;
    }
    return switch (warning) {
      case TABLE_MISSING ->
          countEntries(replicatedState, table) == 0
              || tableExists(table)
              || tables.isElsewhere(table);
      case TABLE_LIMIT -> countEntries(replicatedState, table) <= tables.module().room();
      case XT_RECENT_MISSING -> isXtRecentUnneeded(replicatedState) || canListXtRecentTables();
      default -> replicatedState.count(Kind.RECENT) == 0;
    };
  }

  boolean areReportedProblemsResolved(ScopeReport report) {
    TableView replicatedState = cluster;
    if (replicatedState == null || report.complete()) {
      return replicatedState != null;
    }
    String table = report.scope().name();
    if (countEntries(replicatedState, table) == 0) {
      return true;
    }
    long missing = report.reasons().getOrDefault(Reason.TABLE_MISSING, 0L);
    long full = report.reasons().getOrDefault(Reason.TABLE_FULL, 0L);
    return report.mismatched() == 0
        && report.refused() == missing + full
        && (missing == 0 || tableExists(table) || tables.isElsewhere(table))
        && (full == 0 || countEntries(replicatedState, table) <= tables.module().room());
  }

  /**
   * Returns whether this host needs no xt_recent table, because it stores all replicated entries
   * elsewhere, such as in nftables maps.
   */
  private boolean isXtRecentUnneeded(TableView replicatedState) {
    return replicatedState.counts().keySet().stream()
        .filter(scope -> scope.kind() == Kind.RECENT)
        .allMatch(scope -> tables.isElsewhere(scope.name()));
  }

  private static int countEntries(TableView replicatedState, String table) {
    return replicatedState.counts().getOrDefault(Scope.table(table), 0);
  }

  private boolean tableExists(String table) {
    try {
      return tables.names().contains(table);
    } catch (IOException e) {
      // Treat the xt_recent table as missing if the directory of tables cannot be listed.
      return false;
    }
  }

  private boolean canListXtRecentTables() {
    try {
      tables.names();
      return true;
    } catch (IOException e) {
      return false;
    }
  }
}
