package io.ssyncd.source.pair;

import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import java.util.HashMap;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Tracks the keys of imported records, so that a record that is sent again after a reconnect counts
 * once. Beyond the capacity, records are still imported but not tracked. Not thread-safe.
 */
final class Taken {
  private final int most;

  /** The number of the connection on which the legacy master last sent each key. */
  private final Map<SessionKey, Integer> keys = new HashMap<>();

  private final Map<Part, Integer> parts = new HashMap<>();
  private final SortedMap<Scope, Integer> scopes = new TreeMap<>();
  private long beyond;

  Taken(int most) {
    this.most = most;
  }

  /** Tracks a key, and returns true if the key was new and there was capacity for it. */
  boolean add(SessionKey key, int connection) {
    if (keys.size() >= most && !keys.containsKey(key)) {
      beyond++;
      return false;
    }
    if (keys.put(key, connection) != null) {
      return false;
    }
    parts.merge(Part.of(key), 1, Integer::sum);
    scopes.merge(key.scope(), 1, Integer::sum);
    return true;
  }

  void remove(SessionKey key) {
    if (keys.remove(key) != null) {
      parts.computeIfPresent(Part.of(key), (part, count) -> count == 1 ? null : count - 1);
      scopes.computeIfPresent(key.scope(), (scope, count) -> count == 1 ? null : count - 1);
    }
  }

  boolean contains(SessionKey key) {
    return keys.containsKey(key);
  }

  /** Returns the number of tracked keys in one Pound service or xt_recent table. */
  int count(Part part) {
    return parts.getOrDefault(part, 0);
  }

  /** Returns the number of tracked keys in each farm and table. */
  SortedMap<Scope, Integer> counts() {
    return new TreeMap<>(scopes);
  }

  /** Returns how many keys were last sent on a connection before the given one. */
  long notSince(int connection) {
    return keys.values().stream().filter(last -> last < connection).count();
  }

  /** Returns how often a key was not tracked because the capacity was reached. */
  long beyond() {
    return beyond;
  }
}
