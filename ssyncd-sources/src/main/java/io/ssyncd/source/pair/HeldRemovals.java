package io.ssyncd.source.pair;

import io.ssyncd.session.SessionKey;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Delays the deletions that the legacy master reports. Mass deletions often precede a failover:
 * Pound deletes the sessions of unreachable backends, and the legacy {@code write recent} command
 * flushes the kernel table. A pending deletion is discarded if the record reappears, the master
 * disconnects, or its whole service or table was emptied.
 *
 * <p>Deletions beyond the capacity are never applied. Not thread-safe.
 */
final class HeldRemovals {
  private final int most;
  private final Map<SessionKey, Held> due = new LinkedHashMap<>();
  private final Map<Part, Integer> waiting = new LinkedHashMap<>();
  private long overflows;

  private record Held(long dueMs, long knownMs) {}

  HeldRemovals(int most) {
    this.most = most;
  }

  /**
   * Adds a pending deletion.
   *
   * @param dueMs when to apply the deletion, by the monotonic clock
   * @param knownMs the record's latest use that the legacy master can have known of
   */
  void hold(SessionKey key, long dueMs, long knownMs) {
    if (due.containsKey(key)) {
      return;
    }
    if (due.size() >= most) {
      overflows++;
      return;
    }
    due.put(key, new Held(dueMs, knownMs));
    waiting.merge(Part.of(key), 1, Integer::sum);
  }

  /**
   * Cancels the deletion of a record that has reappeared, and returns whether a deletion was
   * pending.
   */
  boolean cancel(SessionKey key) {
    return remove(key);
  }

  /**
   * Returns the keys whose delay has elapsed. They stay pending until {@link #done} or {@link
   * #drop} is called.
   */
  List<SessionKey> due(long nowMs) {
    List<SessionKey> now = new ArrayList<>();
    due.forEach(
        (key, one) -> {
          if (one.dueMs() <= nowMs) {
            now.add(key);
          }
        });
    return now;
  }

  /**
   * Returns the record's latest use that the legacy master can have known of. A deletion must be
   * pending for the key.
   */
  long knownMs(SessionKey key) {
    return Objects.requireNonNull(due.get(key), "no deletion is pending for this key").knownMs();
  }

  /** Removes a pending deletion that was applied or rejected. */
  void done(SessionKey key) {
    boolean unused = remove(key);
  }

  /** Returns the number of pending deletions in one Pound service or xt_recent table. */
  int waiting(Part part) {
    return waiting.getOrDefault(part, 0);
  }

  /** Returns the number of pending deletions. */
  int size() {
    return due.size();
  }

  /** Returns how many deletions were ignored because the capacity was reached. */
  long overflows() {
    return overflows;
  }

  /**
   * Discards the pending deletions of one Pound service or xt_recent table, and returns their
   * number.
   */
  int drop(Part part) {
    int before = due.size();
    due.keySet().removeIf(key -> Part.of(key).equals(part));
    waiting.remove(part);
    return before - due.size();
  }

  /** Discards all pending deletions and returns their number. */
  int dropAll() {
    int dropped = due.size();
    due.clear();
    waiting.clear();
    return dropped;
  }

  private boolean remove(SessionKey key) {
    if (due.remove(key) == null) {
      return false;
    }
    waiting.computeIfPresent(Part.of(key), (part, count) -> count == 1 ? null : count - 1);
    return true;
  }
}
