package io.ssyncd.source.polled;

import io.ssyncd.session.SessionKey;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;

/**
 * Remembers when this host assigned a backend to a client for which it had no local record.
 * Thread-safe.
 *
 * <p>The cluster may already have a different backend for that client. The time of the assignment
 * then decides which backend wins:
 *
 * <ul>
 *   <li>At first, the replicated backend wins, because this host made its assignment without
 *       knowing the replicated one.
 *   <li>Once the client has used the local backend for {@link #SETTLE_TIME}, the local backend
 *       wins.
 *   <li>If the time of the assignment is no longer remembered, the newer of the two records wins.
 * </ul>
 */
public final class LocalRecordCreationTimes {
  /**
   * How long a client must use a backend that this host assigned before that assignment overrides
   * the replicated one. During a failover, a balancer may hold the VIP for only a moment. Without
   * this delay, its assignments in that moment would overwrite the replicated ones.
   */
  static final Duration SETTLE_TIME = Duration.ofSeconds(10);

  /**
   * How long a client's earlier record affects a new record with the same key. The period starts
   * when this host creates or deletes the record. Creating the record again within this period does
   * not restart its {@link #SETTLE_TIME}. After the period, it counts as a new session.
   */
  static final Duration EXPIRY = Duration.ofMinutes(10);

  private static final int MAX_ENTRIES = 16_384;
  private static final long LONG_AGO = Long.MIN_VALUE;

  private record RecordTimestamps(long createdMs, long updatedMs) {}

  /**
   * The creation and update time of each remembered record. The least recently updated record comes
   * first.
   */
  private final Map<SessionKey, RecordTimestamps> entries = new LinkedHashMap<>();

  /**
   * Remembers that this host created a record for a client at {@code atMs}. Repeated calls within
   * {@link #EXPIRY} keep the first creation time.
   */
  public synchronized void onRecordCreatedLocally(SessionKey key, long atMs) {
    RecordTimestamps before = entries.get(key);
    boolean isNew = before == null || atMs - before.updatedMs() >= EXPIRY.toMillis();
    putWithEviction(
        key, new RecordTimestamps(isNew ? atMs : Objects.requireNonNull(before).createdMs(), atMs));
  }

  /**
   * Remembers that a client's record was deleted on this host before it expired. The next backend
   * that this host assigns to the client then replaces the replicated backend immediately, instead
   * of after {@link #SETTLE_TIME}.
   */
  public synchronized void onRecordDeletedBeforeExpiry(SessionKey key, long atMs) {
    putWithEviction(key, new RecordTimestamps(LONG_AGO, atMs));
  }

  /** Forgets a record that has reached its TTL. */
  public synchronized void onRecordExpired(SessionKey key) {
    entries.remove(key);
  }

  /**
   * Returns whether this host created the record less than {@link #SETTLE_TIME} before its use at
   * {@code usedMs}. Returns false if the creation time is not remembered.
   */
  public synchronized boolean wasRecordNewAt(SessionKey key, long usedMs) {
    RecordTimestamps entry = entries.get(key);
    return entry != null && usedMs < entry.createdMs() + SETTLE_TIME.toMillis();
  }

  private void putWithEviction(SessionKey key, RecordTimestamps entry) {
    entries.remove(key);
    entries.put(key, entry);
    if (entries.size() > MAX_ENTRIES) {
      entries.remove(entries.keySet().iterator().next());
    }
  }
}
