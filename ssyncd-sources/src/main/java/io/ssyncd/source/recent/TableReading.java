package io.ssyncd.source.recent;

import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.source.polled.SourceHealth;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares the rows from one scan of an xt_recent table with the cached rows. The caller must hold
 * the table's lock.
 */
final class TableReading implements RowHandler {
  private static final String HITS = WarningCatalogue.TABLE_HITS.code();
  private static final Logger log = LoggerFactory.getLogger(TableReading.class);

  private final KernelTable table;
  private final boolean everything;
  private final long number;
  private final List<RecentRow> news = new ArrayList<>();
  private int seen;
  private int longest;
  private int malformed;

  /**
   * Starts a scan.
   *
   * @param everything whether to collect unchanged rows as well
   */
  TableReading(KernelTable table, boolean everything) {
    this.table = table;
    this.everything = everything;
    this.number = ++table.readings;
  }

  @Override
  public void row(RowView row) {
    longest = Math.max(longest, row.stamps());
    KnownRow known = table.rows.get(row.address());
    if (known != null && known.missed >= TableChanges.LOOKS_TO_DELETE) {
      // The row's deletion was already published, so treat the row as new.
      table.rows.remove(row.address());
      known = null;
    }
    if (known == null) {
      news.add(row.toRow());
      return;
    }
    seen += known.seenIn == number ? 0 : 1;
    known.seenIn = number;
    known.missed = 0;
    if (everything || !row.matches(known.row)) {
      news.add(row.toRow());
    }
  }

  @Override
  public void malformed(MalformedRow row) {
    malformed++;
  }

  /** Returns the new and changed rows, or all rows if unchanged ones were requested too. */
  List<RecentRow> news() {
    return news;
  }

  /** Warns if an entry has more hits than can be replicated, and clears the warning otherwise. */
  void tellHits(SourceHealth health) {
    int most = RecentEntry.MAX_STAMPS;
    if (longest <= most) {
      health.clear(HITS, table.name());
      return;
    }
    String text =
        String.format(
            "The xt_recent table %s has entries with more than %d hits. Only the newest %d hits are"
                + " replicated, so a rule with a higher --hitcount may not match after a failover.",
            table.name(), most, most);
    if (health.warn(HITS, table.name(), text)) {
      log.warn(text);
    }
  }

  /**
   * Returns whether every row could be parsed. Only then does a missing row indicate a deletion.
   */
  boolean whole() {
    return malformed == 0;
  }

  /** Returns the cached rows that this scan did not find. */
  List<KnownRow> absent() {
    if (seen >= table.rows.size()) {
      return List.of();
    }
    List<KnownRow> absent = new ArrayList<>();
    for (KnownRow known : table.rows.values()) {
      if (known.seenIn != number) {
        absent.add(known);
      }
    }
    return absent;
  }
}
