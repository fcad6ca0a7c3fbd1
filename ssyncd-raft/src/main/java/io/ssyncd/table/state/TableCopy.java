package io.ssyncd.table.state;

import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * A consistent view of all replicated records at one log index.
 *
 * @param index the index of the last applied entry
 * @param epoch the log index at which the current leader's period of writes began; see {@link
 *     TableView#epoch}
 * @param digest the digest of only the records, as 16 hexadecimal digits; see {@link TableDigest}
 * @param records the records by farm, table or map
 */
public record TableCopy(
    long index, long epoch, String digest, SortedMap<Scope, List<SessionRecord>> records) {
  public TableCopy {
    records = Collections.unmodifiableSortedMap(new TreeMap<>(records));
  }

  /** Returns the number of records of the given kind. */
  public long count(Kind kind) {
    return records.entrySet().stream()
        .filter(each -> each.getKey().kind() == kind)
        .mapToLong(each -> each.getValue().size())
        .sum();
  }
}
