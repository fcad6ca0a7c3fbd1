package io.ssyncd.sink.recent;

import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.table.TableView;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Whether what a write could not do is still in the way: a follower may not write again for months,
 * while operators clear tables and load rules. Thread-safe.
 */
final class Causes {
  private final KernelTables tables;
  private volatile @Nullable TableView cluster;

  Causes(KernelTables tables) {
    this.tables = tables;
  }

  /** A write begins, of what {@code table} holds. */
  void of(TableView table) {
    cluster = table;
  }

  /** Whether the cause of a warning is gone. */
  boolean isOver(String code, String table) {
    TableView held = cluster;
    if (held == null) {
      return false;
    }
    return switch (WarningCatalogue.find(code).orElseThrow()) {
      case TABLE_MISSING -> count(held, table) == 0 || isThere(table) || tables.isElsewhere(table);
      case TABLE_LIMIT -> count(held, table) <= tables.module().room();
      case XT_RECENT_MISSING -> areElsewhere(held) || areThere();
      default -> held.count(Kind.RECENT) == 0;
    };
  }

  /** Whether nothing is left of what a report complains of. */
  boolean isOver(ScopeReport report) {
    TableView held = cluster;
    if (held == null || report.complete()) {
      return held != null;
    }
    String table = report.scope().name();
    if (count(held, table) == 0) {
      return true;
    }
    long missing = report.reasons().getOrDefault(Reason.TABLE_MISSING, 0L);
    long full = report.reasons().getOrDefault(Reason.TABLE_FULL, 0L);
    return report.mismatched() == 0
        && report.refused() == missing + full
        && (missing == 0 || isThere(table) || tables.isElsewhere(table))
        && (full == 0 || count(held, table) <= tables.module().room());
  }

  /** Whether the cluster has no entries whose place is in this kernel's tables. */
  private boolean areElsewhere(TableView held) {
    return held.counts().keySet().stream()
        .filter(scope -> scope.kind() == Kind.RECENT)
        .allMatch(scope -> tables.isElsewhere(scope.name()));
  }

  private static int count(TableView held, String table) {
    return held.counts().getOrDefault(Scope.table(table), 0);
  }

  private boolean isThere(String table) {
    try {
      return tables.names().contains(table);
    } catch (IOException e) {
      return false; // Nor is any other.
    }
  }

  private boolean areThere() {
    try {
      tables.names();
      return true;
    } catch (IOException e) {
      return false;
    }
  }
}
