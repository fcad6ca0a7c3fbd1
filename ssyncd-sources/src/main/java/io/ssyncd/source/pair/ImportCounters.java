package io.ssyncd.source.pair;

import java.util.SortedMap;
import java.util.TreeMap;

/** The mutable counters of one record kind during an import; see {@link ImportReport.Counts}. */
final class ImportCounters {
  /** The maximum number of distinct rejection reasons. Further reasons are counted as "other". */
  private static final int MAX_REASONS = 32;

  long frames;
  long added;
  long updated;
  long unchanged;
  long thinned;
  long older;
  long expired;
  long removed;
  long kept;
  private final SortedMap<String, Long> refused = new TreeMap<>();

  void countRefusal(String reason) {
    refused.merge(
        refused.containsKey(reason) || refused.size() < MAX_REASONS ? reason : "other",
        1L,
        Long::sum);
  }

  ImportReport.Counts toImportReportCounts(long pendingDeletionCount) {
    return new ImportReport.Counts(
        frames,
        added,
        updated,
        unchanged,
        thinned,
        older,
        expired,
        removed,
        pendingDeletionCount,
        kept,
        new TreeMap<>(refused));
  }
}
