package io.ssyncd.node.lifecycle;

import io.ssyncd.node.HostRecords;
import io.ssyncd.node.history.Aliases;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;

/**
 * Lets the {@code history} command recognise one session under different keys. A key may name its
 * Pound service by position in pound.cfg or by a stable ID. This class converts both forms to the
 * one that this host's proxy uses.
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
