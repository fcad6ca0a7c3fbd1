package io.ssyncd.sink.nft;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The records that a write to an nftables map must process: either all of them, or those that
 * changed since the last write.
 *
 * @param records the replicated records to process
 * @param deletedKeys the keys deleted since the last write. If the Optional is empty, those keys
 *     are unknown and the entire map must be listed
 * @param unchangedCount the number of replicated records that need no processing, because they are
 *     already in the map
 */
record NftRecordsToWrite(
    Collection<SessionRecord> records, Optional<List<OpaqueKey>> deletedKeys, int unchangedCount) {
  /**
   * If more than 1/FULL_SCAN_RATIO of the records have changed, ssyncd lists the entire nftables
   * map, because that is cheaper than looking up each changed key.
   */
  private static final int FULL_SCAN_RATIO = 2 * NftMapSync.LOOKUP_COST_RATIO;

  /** Selects all records for writing, so that the entire nftables map is listed and compared. */
  static NftRecordsToWrite ofAllRecords(Collection<SessionRecord> records) {
    return new NftRecordsToWrite(records, Optional.empty(), 0);
  }

  /**
   * Returns the records that changed since the last write, or all records if a full scan is
   * cheaper.
   *
   * @param lastWrittenRecords the records that the last write left in the map, or empty if they are
   *     unknown
   */
  static NftRecordsToWrite selectForNextWrite(
      Map<SessionKey, SessionRecord> lastWrittenRecords, Map<SessionKey, SessionRecord> records) {
    List<SessionRecord> changed =
        Lists.filter(
            records.values(), record -> !record.equals(lastWrittenRecords.get(record.key())));
    List<OpaqueKey> deletedKeys =
        Lists.map(
            lastWrittenRecords.keySet(),
            key -> !records.containsKey(key) && key instanceof OpaqueKey deleted ? deleted : null);
    return lastWrittenRecords.isEmpty()
            || (changed.size() + deletedKeys.size()) * FULL_SCAN_RATIO > records.size()
        ? ofAllRecords(records.values())
        : new NftRecordsToWrite(changed, Optional.of(deletedKeys), records.size() - changed.size());
  }

  static Map<SessionKey, SessionRecord> byKey(List<SessionRecord> records) {
    Map<SessionKey, SessionRecord> byKey = new HashMap<>(records.size() * 2);
    records.forEach(each -> byKey.put(each.key(), each));
    return byKey;
  }
}
