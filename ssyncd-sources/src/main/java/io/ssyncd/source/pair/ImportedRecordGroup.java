package io.ssyncd.source.pair;

import io.ssyncd.session.HttpKey;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.SessionKey;

/**
 * Identifies the Pound service or xt_recent table that an imported record belongs to. Records are
 * grouped this way because a service or table can lose all its records at once.
 *
 * @param farmOrTable the name of the farm or table
 * @param listener the listener's ID, or -1 for a table
 * @param service the service's ID, or -1 for a table
 */
record ImportedRecordGroup(String farmOrTable, long listener, long service) {
  static ImportedRecordGroup of(SessionKey key) {
    return key instanceof HttpKey http
        ? new ImportedRecordGroup(http.farm(), http.listener(), http.service())
        : new ImportedRecordGroup(((RecentKey) key).table(), -1, -1);
  }
}
