package io.ssyncd.haproxy.link;

import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The keys that HAProxy may still count although the mirrors lack them, such as erased and expired
 * entries. A listing establishes them for its table, and each removal from the mirror adds one.
 * Guarded by the connection's lock.
 */
final class UnmirroredKeys {
  /** Bounds the memory for one table. With more keys, the table must be listed again. */
  static final int MAX_KEYS = 131_072;

  private final Map<Scope, Set<OpaqueKey>> byTable = new HashMap<>();

  void onListingStarted(Scope table) {
    byTable.put(table, new HashSet<>());
  }

  void add(OpaqueKey key) {
    Set<OpaqueKey> keys = byTable.get(key.scope());
    if (keys != null && keys.add(key) && keys.size() > MAX_KEYS) {
      forget(key.scope());
    }
  }

  /** Returns the table's modifiable set, or null if only a listing can tell. */
  @Nullable Set<OpaqueKey> of(Scope table) {
    return byTable.get(table);
  }

  void forget(Scope table) {
    byTable.remove(table);
  }

  void forgetAll() {
    byTable.clear();
  }
}
