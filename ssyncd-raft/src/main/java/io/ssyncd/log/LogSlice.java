package io.ssyncd.log;

import java.util.List;

/**
 * A range of committed log entries, without Raft's internal entries.
 *
 * @param begin the first index of the range; it exceeds the previous slice's {@code next} if the
 *     log was compacted in between
 * @param next the index at which the next slice begins
 * @param end whether the slice reaches the current commit index
 * @param entries the entries in log order
 */
public record LogSlice(long begin, long next, boolean end, List<LoggedEntry> entries) {
  public LogSlice {
    entries = List.copyOf(entries);
  }
}
