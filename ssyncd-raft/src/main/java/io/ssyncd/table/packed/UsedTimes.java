package io.ssyncd.table.packed;

import io.ssyncd.session.SessionRecord;
import java.util.List;

/** A list of records that can read their times of last use without decoding the records. */
public interface UsedTimes {
  /** Returns a new array with each record's {@link SessionRecord#usedMs}, in the list's order. */
  long[] usedTimesMs();

  /** Returns the times of last use of any list, and decodes the records only if it must. */
  static long[] of(List<SessionRecord> records) {
    return records instanceof UsedTimes packed
        ? packed.usedTimesMs()
        : records.stream().mapToLong(SessionRecord::usedMs).toArray();
  }
}
