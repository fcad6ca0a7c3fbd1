package io.ssyncd.sink.nft;

import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * The records that a write to an nftables map must process: either all of them, or those that
 * changed since the last write.
 *
 * @param now the replicated records to process
 * @param gone the keys deleted since the last write; an empty Optional means that the entire map
 *     must be scanned
 * @param same the number of other records, which are already in the map
 */
record ChangedRecords(Collection<SessionRecord> now, Optional<List<OpaqueKey>> gone, int same) {
  /**
   * If more than one in this many records changed, listing the entire map is cheaper than
   * individual lookups.
   */
  private static final int SHARE = 2 * MapWrite.LOOKUP;

  /** Returns a selection of all records, which makes the write scan the entire map. */
  static ChangedRecords all(Collection<SessionRecord> now) {
    return new ChangedRecords(now, Optional.empty(), 0);
  }

  /**
   * Returns the records that changed since the last write, or all records if a full scan is
   * cheaper.
   *
   * @param before the records that the last write left in the map, or empty if they are unknown
   */
  static ChangedRecords since(
      Map<SessionKey, SessionRecord> before, Map<SessionKey, SessionRecord> now) {
    List<SessionRecord> changed = new ArrayList<>();
    List<OpaqueKey> gone = new ArrayList<>();
    now.forEach(
        (key, record) -> {
          if (!Objects.equals(record, before.get(key))) {
            changed.add(record);
          }
        });
    before
        .keySet()
        .forEach(
            key -> {
              if (!now.containsKey(key) && key instanceof OpaqueKey its) {
                gone.add(its);
              }
            });
    return before.isEmpty() || (changed.size() + gone.size()) * SHARE > now.size()
        ? all(now.values())
        : new ChangedRecords(changed, Optional.of(gone), now.size() - changed.size());
  }

  /** Indexes the records by key. */
  static Map<SessionKey, SessionRecord> byKey(List<SessionRecord> records) {
    Map<SessionKey, SessionRecord> byKey = new HashMap<>(records.size() * 2);
    records.forEach(each -> byKey.put(each.key(), each));
    return byKey;
  }
}
