package io.ssyncd.source.recent;

import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.source.polled.SourceHealth;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One look at a table, held against what is known of it. Needs the table's lock. */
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
   * @param everything keep the rows that are as known as well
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
      // It was reported as gone, and has come anew.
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

  /** The rows that are not as known; all rows if everything was asked for. */
  List<RecentRow> news() {
    return news;
  }

  /** Warns of entries with more hits than the cluster keeps. */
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

  /** Whether every row could be read: only then means absence anything. */
  boolean whole() {
    return malformed == 0;
  }

  /** The known rows that did not show. */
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
