package io.ssyncd.source.recent;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.node.warning.KernelWarning;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.source.polled.SourceHealth;
import java.util.ArrayList;
import java.util.List;

/**
 * Compares the rows from one scan of an xt_recent table with the cached rows. The caller must hold
 * the table's lock.
 */
final class RecentTableScan implements RowHandler {
  private static final String HITS = KernelWarning.TABLE_HITS.code();

  private final KernelTable table;
  private final boolean includeUnchanged;
  private final long scanNumber;
  private final List<RecentRow> changedRows = new ArrayList<>();
  private int rowCount;
  private int seen;
  private int maxHits;
  private int malformed;

  /**
   * @param includeUnchanged whether to collect unchanged rows as well
   */
  RecentTableScan(KernelTable table, boolean includeUnchanged) {
    this.table = table;
    this.includeUnchanged = includeUnchanged;
    this.scanNumber = ++table.scanCount;
  }

  @Override
  public void row(RowView row) {
    rowCount++;
    maxHits = Math.max(maxHits, row.stamps());
    CachedRecentRow known = table.rows.get(row.address());
    if (known != null
        && known.missedScans >= RecentTableChangePublisher.MISSED_SCANS_BEFORE_DELETE) {
      // This row was missing from earlier scans, so its deletion was already submitted for
      // replication. The row has reappeared, so treat it as new.
      table.rows.remove(row.address());
      known = null;
    }
    if (known == null) {
      changedRows.add(row.toRow());
      return;
    }
    seen += known.lastSeenScan == scanNumber ? 0 : 1;
    known.lastSeenScan = scanNumber;
    known.missedScans = 0;
    if (includeUnchanged || !row.matches(known.row)) {
      changedRows.add(row.toRow());
    }
  }

  @Override
  public void malformed(MalformedRow row) {
    malformed++;
  }

  /**
   * Returns the rows that are new or differ from the cache. If the scan was created with {@code
   * includeUnchanged}, returns all rows.
   */
  List<RecentRow> changedRows() {
    return changedRows;
  }

  /**
   * Warns if an entry has more packet timestamps (hits) than the {@link RecentEntry#MAX_STAMPS}
   * that can be replicated. Clears the warning otherwise.
   */
  void updateHitCountLimitWarning(SourceHealth health) {
    int most = RecentEntry.MAX_STAMPS;
    if (maxHits <= most) {
      health.clear(HITS, table.name());
      return;
    }
    String text =
        String.format(
            "The xt_recent table %s has entries with more than %d hits. Only the newest %d hits are"
                + " replicated, so a rule with a higher --hitcount may not match after a failover.",
            table.name(), most, most);
    health.warn(HITS, table.name(), text);
  }

  /**
   * Returns whether every row could be parsed. Only then does a missing row indicate a deletion.
   */
  boolean wereAllRowsParsed() {
    return malformed == 0;
  }

  int rowCount() {
    return rowCount;
  }

  List<CachedRecentRow> cachedRowsMissingFromScan() {
    if (seen >= table.rows.size()) {
      return List.of();
    }
    return Lists.filter(table.rows.values(), known -> known.lastSeenScan != scanNumber);
  }
}
