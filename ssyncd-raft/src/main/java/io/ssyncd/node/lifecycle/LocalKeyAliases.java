package io.ssyncd.node.lifecycle;

import io.ssyncd.node.HostRecords;
import io.ssyncd.node.history.Aliases;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;

/** Treats two records as the same if this host's proxy identifies them by the same key. */
record LocalKeyAliases(HostRecords known) implements Aliases {
  @Override
  public SessionKey key(SessionKey key) {
    return known.here(key).orElse(key);
  }

  @Override
  public SessionRecord record(SessionRecord record) {
    return known.here(record).orElse(record);
  }
}
