package io.ssyncd.table.state;

import io.ssyncd.log.entry.Entry;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionKey;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/**
 * Remembers when replicated records were deleted, so that stale copies in a member's kernel or
 * proxies can be recognised. For Pound sessions, only an operator's purge and clear commands are
 * remembered, because other deletions are too numerous.
 *
 * <p>The history is not part of the replicated state. After a restart, it holds only the deletions
 * that are still in the Raft log, and the {@link Tombstones}. Thread-safe.
 */
final class DeletionHistory {
  /**
   * The maximum number of remembered deletions. Once a deletion is forgotten, a leftover copy of
   * its record in a proxy or the kernel is no longer recognised as deleted.
   */
  static final int MAX_DELETIONS = 65_536;

  private static final long NEVER = Long.MIN_VALUE;

  private static final String ALL_FARMS = "";

  private final Map<SessionKey, Long> deletedAtMsByKey = new LinkedHashMap<>();
  private final Map<SessionKey, Long> purgedAtMsByKey = new LinkedHashMap<>();

  /** The time at which an operator last cleared each farm. The empty name stands for all farms. */
  private final Map<String, Long> clearedAtMsByFarm = new LinkedHashMap<>();

  /**
   * Records the deletions in an applied log entry.
   *
   * @param timeMs the entry's cluster time, or 0 if it has none
   */
  synchronized void onEntryApplied(Entry entry, long timeMs) {
    if (entry instanceof Entry.Batch batch) {
      for (Mutation mutation : batch.mutations()) {
        if (mutation instanceof Mutation.Delete delete
            && !delete.evicted()
            && !delete.key().kind().isProxy()) {
          recordDeletion(deletedAtMsByKey, delete.key(), timeMs);
        }
      }
    } else if (entry instanceof Entry.Purge purge) {
      for (Mutation delete : purge.deletes()) {
        recordDeletion(purgedAtMsByKey, ((Mutation.Delete) delete).key(), timeMs);
      }
    } else if (entry instanceof Entry.Command command
        && command.operation() instanceof Entry.Operation.Clear clear) {
      recordClear(clear, timeMs);
    }
  }

  private void recordClear(Entry.Operation.Clear clear, long timeMs) {
    if (clear.kind().isProxy()) {
      recordDeletion(
          clearedAtMsByFarm, clear.scope() == null ? ALL_FARMS : clear.scope().name(), timeMs);
    }
  }

  /** A snapshot names only the unconfirmed purges and clears of the skipped entries. */
  synchronized void onSnapshotRestored(List<Tombstone> tombstones) {
    for (Tombstone each : tombstones) {
      if (each instanceof Tombstone.OfKey purged) {
        recordDeletion(purgedAtMsByKey, purged.key(), each.timeMs());
      } else {
        recordClear(((Tombstone.OfClear) each).clear(), each.timeMs());
      }
    }
  }

  private static <K> void recordDeletion(Map<K, Long> times, K key, long timeMs) {
    times.remove(key);
    times.put(key, timeMs);
    if (times.size() > MAX_DELETIONS) {
      times.remove(times.keySet().iterator().next());
    }
  }

  synchronized OptionalLong lastPurgedAtMs(SessionKey key) {
    Long at = purgedAtMsByKey.get(key);
    return at == null ? OptionalLong.empty() : OptionalLong.of(at);
  }

  /** Returns when the record was last deleted, even if the record has been re-created since. */
  synchronized OptionalLong lastDeletedAtMs(SessionKey key) {
    long at =
        Math.max(
            deletedAtMsByKey.getOrDefault(key, NEVER), purgedAtMsByKey.getOrDefault(key, NEVER));
    if (key.kind().isProxy()) {
      at = Math.max(at, clearedAtMsByFarm.getOrDefault(ALL_FARMS, NEVER));
      at = Math.max(at, clearedAtMsByFarm.getOrDefault(key.scope().name(), NEVER));
    }
    return at == NEVER ? OptionalLong.empty() : OptionalLong.of(at);
  }
}
