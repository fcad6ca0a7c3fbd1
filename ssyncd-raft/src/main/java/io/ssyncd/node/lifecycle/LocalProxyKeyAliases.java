package io.ssyncd.node.lifecycle;

import io.ssyncd.node.HostRecords;
import io.ssyncd.node.history.Aliases;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;

/**
 * Converts keys and records to the form that this host's proxy uses. Two replicated keys thus count
 * as the same if the proxy identifies them by the same key.
 */
record LocalProxyKeyAliases(HostRecords hostRecords) implements Aliases {
  @Override
  public SessionKey key(SessionKey key) {
    return hostRecords.here(key).orElse(key);
  }

  @Override
  public SessionRecord record(SessionRecord record) {
    return hostRecords.here(record).orElse(record);
  }
}
