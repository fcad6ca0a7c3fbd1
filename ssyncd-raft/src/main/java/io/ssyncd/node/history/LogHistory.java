package io.ssyncd.node.history;

import java.util.List;

/**
 * The change histories of selected records, read from this member's Raft log.
 *
 * @param from the oldest index in the log; earlier entries were compacted into a snapshot
 * @param to the last index that was read
 * @param records one history per key, at most {@link Histories#MAX_RECORDS}
 * @param more whether further records matched
 */
public record LogHistory(long from, long to, List<RecordHistory> records, boolean more) {
  public LogHistory {
    records = List.copyOf(records);
  }
}
