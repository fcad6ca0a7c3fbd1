package io.ssyncd.table;

import io.ssyncd.log.Entry;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionKey;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/**
 * When entries of kernel tables were deleted, the newest of them: a member's kernel may still hold
 * their rows. Of sessions of farms, which come and go by the million, only what operators dropped:
 * a Pound cannot delete, and still has them. Read off the log, so a restart finds again what the
 * log still has; no part of what is replicated. Thread-safe.
 */
final class DroppedEntries {
  /** How many are remembered; rows of those before stay where they are. */
  static final int MOST = 65_536;

  private static final long NEVER = Long.MIN_VALUE;
  private static final String ALL_FARMS = "";

  private final Map<SessionKey, Long> atMs = new LinkedHashMap<>();

  /** When an operator cleared a farm; that of no name is all farms. */
  private final Map<String, Long> farms = new LinkedHashMap<>();

  /** An entry of the log took effect that was proposed then. */
  void applied(Entry entry, long proposedMs) {
    if (entry instanceof Entry.Batch batch) {
      note(batch.mutations(), DeletedBy.SOURCE, proposedMs);
    } else if (entry instanceof Entry.Purge purge) {
      note(purge.deletes(), DeletedBy.OPERATOR, proposedMs);
    } else if (entry instanceof Entry.Command command
        && command.operation() instanceof Entry.Operation.Clear clear
        && clear.kind().isProxy()) {
      note(farms, clear.scope() == null ? ALL_FARMS : clear.scope().name(), proposedMs);
    }
  }

  private void note(List<Mutation> mutations, DeletedBy deletedBy, long proposedMs) {
    for (Mutation mutation : mutations) {
      if (mutation instanceof Mutation.Delete delete
          && (deletedBy == DeletedBy.OPERATOR || !delete.key().kind().isProxy())) {
        note(atMs, delete.key(), proposedMs);
      }
    }
  }

  private synchronized <K> void note(Map<K, Long> times, K key, long proposedMs) {
    times.remove(key);
    times.put(key, proposedMs);
    if (times.size() > MOST) {
      times.remove(times.keySet().iterator().next());
    }
  }

  /** When the entry was deleted last, whatever has come of it since. */
  synchronized OptionalLong atMs(SessionKey key) {
    long at = atMs.getOrDefault(key, NEVER);
    if (key.kind().isProxy()) {
      at = Math.max(at, farms.getOrDefault(ALL_FARMS, NEVER));
      at = Math.max(at, farms.getOrDefault(key.scope().name(), NEVER));
    }
    return at == NEVER ? OptionalLong.empty() : OptionalLong.of(at);
  }

  private enum DeletedBy {
    SOURCE,
    OPERATOR
  }
}
