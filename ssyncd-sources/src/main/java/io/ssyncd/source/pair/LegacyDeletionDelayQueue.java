package io.ssyncd.source.pair;

import com.google.common.collect.HashMultiset;
import com.google.common.collect.Maps;
import com.google.common.collect.Multiset;
import io.ssyncd.session.SessionKey;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Delays the deletions that the legacy master (the C++ ssyncd) reports, because a mass deletion
 * often comes just before a failover, when the records are still needed. For example, Pound deletes
 * the sessions of unreachable backends, and the legacy {@code write recent} command flushes the
 * kernel table.
 *
 * <p>A pending deletion is discarded if the record reappears, the master disconnects, or the
 * record's whole service or table was emptied. If {@code capacity} deletions are already pending,
 * further ones are ignored. Not thread-safe.
 */
final class LegacyDeletionDelayQueue {
  private final int capacity;
  private final Map<SessionKey, DeferredDeletion> pending = new LinkedHashMap<>();
  private final Multiset<ImportedRecordGroup> countByGroup = HashMultiset.create();

  private record DeferredDeletion(long dueMs, long masterLastUsedMs) {}

  LegacyDeletionDelayQueue(int capacity) {
    this.capacity = capacity;
  }

  /**
   * Adds a pending deletion.
   *
   * @param dueMs when to apply the deletion, by the monotonic clock
   * @param masterLastUsedMs when the record was last used, as far as the legacy master knew when it
   *     deleted the record
   */
  void add(SessionKey key, long dueMs, long masterLastUsedMs) {
    if (pending.containsKey(key) || pending.size() >= capacity) {
      return;
    }
    pending.put(key, new DeferredDeletion(dueMs, masterLastUsedMs));
    countByGroup.add(ImportedRecordGroup.of(key));
  }

  /**
   * Returns the keys whose delay has elapsed. They stay pending until {@link #remove} or {@link
   * #discardAllInServiceOrTable} is called.
   */
  List<SessionKey> keysDueForDeletion(long nowMs) {
    return List.copyOf(Maps.filterValues(pending, one -> one.dueMs() <= nowMs).keySet());
  }

  /**
   * Returns when the record was last used, as far as the legacy master knew when it deleted the
   * record. A deletion must be pending for the key.
   */
  long lastUseOnMasterMs(SessionKey key) {
    return Objects.requireNonNull(pending.get(key), "no deletion is pending for this key")
        .masterLastUsedMs();
  }

  int countInServiceOrTable(ImportedRecordGroup group) {
    return countByGroup.count(group);
  }

  int size() {
    return pending.size();
  }

  /**
   * Discards the pending deletions of one Pound service or xt_recent table, and returns their
   * number.
   */
  int discardAllInServiceOrTable(ImportedRecordGroup group) {
    pending.keySet().removeIf(key -> ImportedRecordGroup.of(key).equals(group));
    int discarded = countByGroup.count(group);
    countByGroup.setCount(group, 0);
    return discarded;
  }

  void discardAll() {
    pending.clear();
    countByGroup.clear();
  }

  /** Removes a deletion that was applied, rejected or cancelled. Returns whether it was pending. */
  boolean remove(SessionKey key) {
    if (pending.remove(key) == null) {
      return false;
    }
    countByGroup.remove(ImportedRecordGroup.of(key));
    return true;
  }
}
