package io.ssyncd.source.pair;

import io.ssyncd.session.HttpKey;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.SessionKey;

/**
 * Identifies a Pound service or an xt_recent table, the units that can lose all their records at
 * once.
 *
 * @param farmOrTable the name of the farm or table
 * @param listener -1 for a table
 * @param service -1 for a table
 */
record ImportRecordGroup(String farmOrTable, long listener, long service) {
  static ImportRecordGroup of(SessionKey key) {
    return key instanceof HttpKey http
        ? new ImportRecordGroup(http.farm(), http.listener(), http.service())
        : new ImportRecordGroup(((RecentKey) key).table(), -1, -1);
  }
}
