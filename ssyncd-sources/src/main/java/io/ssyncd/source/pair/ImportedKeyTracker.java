package io.ssyncd.source.pair;

import com.google.common.collect.HashMultiset;
import com.google.common.collect.Maps;
import com.google.common.collect.Multiset;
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
final class ImportedKeyTracker {
  private final int capacity;

  /**
   * Maps each key to the sequence number of the connection on which the legacy master last sent
   * that key.
   */
  private final Map<SessionKey, Integer> lastConnectionByKey = new HashMap<>();

  private final Multiset<ImportedRecordGroup> countByGroup = HashMultiset.create();
  private final Multiset<Scope> countByScope = HashMultiset.create();

  ImportedKeyTracker(int capacity) {
    this.capacity = capacity;
  }

  /**
   * Remembers the key of an imported record. Returns true if the key was new and there was capacity
   * for it.
   *
   * @param connectionNumber the sequence number of the connection on which the legacy master sent
   *     the key
   */
  boolean add(SessionKey key, int connectionNumber) {
    if (lastConnectionByKey.size() >= capacity && !lastConnectionByKey.containsKey(key)) {
      return false;
    }
    if (lastConnectionByKey.put(key, connectionNumber) != null) {
      return false;
    }
    countByGroup.add(ImportedRecordGroup.of(key));
    countByScope.add(key.scope());
    return true;
  }

  void remove(SessionKey key) {
    if (lastConnectionByKey.remove(key) != null) {
      countByGroup.remove(ImportedRecordGroup.of(key));
      countByScope.remove(key.scope());
    }
  }

  boolean contains(SessionKey key) {
    return lastConnectionByKey.containsKey(key);
  }

  int count(ImportedRecordGroup group) {
    return countByGroup.count(group);
  }

  SortedMap<Scope, Integer> keyCountsPerFarmOrTable() {
    return new TreeMap<>(Maps.asMap(countByScope.elementSet(), countByScope::count));
  }

  /**
   * Returns how many imported keys the legacy master has not sent again since the connection with
   * the given sequence number began. Each reconnect increments that number.
   */
  long countKeysLastSeenBeforeConnection(int connectionNumber) {
    return lastConnectionByKey.values().stream().filter(last -> last < connectionNumber).count();
  }
}
