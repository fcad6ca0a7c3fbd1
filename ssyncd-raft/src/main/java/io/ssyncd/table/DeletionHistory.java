package io.ssyncd.table;

import io.ssyncd.log.Entry;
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
 * that are still in the Raft log. Thread-safe.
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

  /** The time at which an operator last cleared each farm. The empty name stands for all farms. */
  private final Map<String, Long> clearedAtMsByFarm = new LinkedHashMap<>();

  /**
   * Records the deletions in an applied log entry, using the time at which the entry was proposed.
   */
  void onEntryApplied(Entry entry, long proposedAtMs) {
    if (entry instanceof Entry.Batch batch) {
      recordDeletions(batch.mutations(), DeletionOrigin.SOURCE, proposedAtMs);
    } else if (entry instanceof Entry.Purge purge) {
      recordDeletions(purge.deletes(), DeletionOrigin.OPERATOR, proposedAtMs);
    } else if (entry instanceof Entry.Command command
        && command.operation() instanceof Entry.Operation.Clear clear
        && clear.kind().isProxy()) {
      recordDeletion(
          clearedAtMsByFarm,
          clear.scope() == null ? ALL_FARMS : clear.scope().name(),
          proposedAtMs);
    }
  }

  private void recordDeletions(
      List<Mutation> mutations, DeletionOrigin deletedBy, long proposedAtMs) {
    for (Mutation mutation : mutations) {
      if (mutation instanceof Mutation.Delete delete
          && (deletedBy == DeletionOrigin.OPERATOR || !delete.key().kind().isProxy())) {
        recordDeletion(deletedAtMsByKey, delete.key(), proposedAtMs);
      }
    }
  }

  private synchronized <K> void recordDeletion(Map<K, Long> times, K key, long proposedAtMs) {
    times.remove(key);
    times.put(key, proposedAtMs);
    if (times.size() > MAX_DELETIONS) {
      times.remove(times.keySet().iterator().next());
    }
  }

  /** Returns when the record was last deleted, even if the record has been re-created since. */
  synchronized OptionalLong lastDeletedAtMs(SessionKey key) {
    long at = deletedAtMsByKey.getOrDefault(key, NEVER);
    if (key.kind().isProxy()) {
      at = Math.max(at, clearedAtMsByFarm.getOrDefault(ALL_FARMS, NEVER));
      at = Math.max(at, clearedAtMsByFarm.getOrDefault(key.scope().name(), NEVER));
    }
    return at == NEVER ? OptionalLong.empty() : OptionalLong.of(at);
  }

  private enum DeletionOrigin {
    SOURCE,
    OPERATOR
  }
}
