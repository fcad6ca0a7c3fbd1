package io.ssyncd.log.internal;

import java.util.List;

/**
 * A range of committed log entries, without Raft's internal entries.
 *
 * @param begin the first log index of this slice. It equals the index at which the previous slice
 *     said to continue, or is higher if compaction has deleted entries since then
 * @param next the log index at which to continue reading
 * @param end whether this slice reaches the current commit index
 * @param entries the entries in log order
 */
public record LogSlice(long begin, long next, boolean end, List<LoggedEntry> entries) {
  public LogSlice {
    entries = List.copyOf(entries);
  }
}
