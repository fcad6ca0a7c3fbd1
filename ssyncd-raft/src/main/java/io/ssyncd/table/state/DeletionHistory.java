package io.ssyncd.table.state;

import io.ssyncd.log.entry.Entry;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionKey;
import io.ssyncd.table.TableView;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.LongUnaryOperator;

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

  /**
   * Precedes every use, and leaves room for clock offsets. It applies until a snapshot is loaded.
   */
  private static final long ALWAYS = Long.MIN_VALUE / 2;

  private static final String ALL_FARMS = "";

  private final Map<SessionKey, Long> deletedAtMsByKey = new LinkedHashMap<>();

  /** The time at which an operator last cleared each farm. The empty name stands for all farms. */
  private final Map<String, Long> clearedAtMsByFarm = new LinkedHashMap<>();

  /** No deletion of a record other than a Pound session is missing after this time. */
  private long completeSinceMs = ALWAYS;

  private long lastStickTimeMs = NEVER;

  /** The last purge in the snapshot, until the next entry is applied. */
  private long snapshotPurgedMs = NEVER;

  /** Records the deletions in an applied log entry, with the time of its proposal. */
  synchronized void onEntryApplied(Entry entry, long proposedAtMs, LongUnaryOperator toStickTime) {
    // A purge's own time is right even if the leader's clock is behind.
    long purgedMs =
        entry instanceof Entry.Command command
            ? ClearOrPurgeWatermark.decodeFromRequestId(command.request())
                .map(ClearOrPurgeWatermark::atMs)
                .orElse(NEVER)
            : NEVER;
    long stickTimeMs =
        toStickTime.applyAsLong(Math.max(proposedAtMs, Math.max(purgedMs, snapshotPurgedMs)));
    snapshotPurgedMs = NEVER;
    if (stickTimeMs + 1000 < lastStickTimeMs) {
      // The clock was set back. A deletion in the future would hide each new use of its key.
      long backMs = lastStickTimeMs - stickTimeMs;
      deletedAtMsByKey.replaceAll((key, ms) -> key.kind().ignoresClockSteps() ? ms - backMs : ms);
      completeSinceMs = Math.min(completeSinceMs, stickTimeMs);
    }
    lastStickTimeMs = stickTimeMs;
    if (completeSinceMs == NEVER || deletesUnnamedRecords(entry)) {
      completeSinceMs = Math.max(completeSinceMs, stickTimeMs);
    }
    List<Mutation> changes = entry instanceof Entry.Batch batch ? batch.mutations() : List.of();
    for (Mutation mutation : entry instanceof Entry.Purge purge ? purge.deletes() : changes) {
      if (mutation instanceof Mutation.Delete delete
          && !delete.evicted()
          && (entry instanceof Entry.Purge || !delete.key().kind().isProxy())) {
        long atMs = delete.key().kind().ignoresClockSteps() ? stickTimeMs : proposedAtMs;
        recordDeletion(deletedAtMsByKey, delete.key(), atMs);
      }
    }
    if (entry instanceof Entry.Command command
        && command.operation() instanceof Entry.Operation.Clear clear
        && clear.kind().isProxy()) {
      recordDeletion(
          clearedAtMsByFarm,
          clear.scope() == null ? ALL_FARMS : clear.scope().name(),
          proposedAtMs);
    }
  }

  private static boolean deletesUnnamedRecords(Entry entry) {
    return entry instanceof Entry.Restore
        || (entry instanceof Entry.Command command
            && command.operation() instanceof Entry.Operation.Clear clear
            && !clear.kind().isProxy());
  }

  /**
   * A snapshot does not name the records that the skipped entries deleted.
   *
   * @param purgedMs the snapshot's last purge or clear, which precedes all later entries
   */
  synchronized void onSnapshotRestored(OptionalLong purgedMs) {
    snapshotPurgedMs = purgedMs.orElse(NEVER);
    completeSinceMs = NEVER;
  }

  /** Implements {@link TableView#deletionsKnownSinceMs}. */
  synchronized OptionalLong completeSinceMs() {
    return completeSinceMs == NEVER ? OptionalLong.empty() : OptionalLong.of(completeSinceMs);
  }

  private <K> void recordDeletion(Map<K, Long> times, K key, long proposedAtMs) {
    times.remove(key);
    times.put(key, proposedAtMs);
    if (times.size() > MAX_DELETIONS) {
      Iterator<Long> oldest = times.values().iterator();
      completeSinceMs = Math.max(completeSinceMs, oldest.next());
      oldest.remove();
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
}
