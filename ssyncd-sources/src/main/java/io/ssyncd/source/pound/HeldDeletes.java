package io.ssyncd.source.pound;

import io.ssyncd.session.HttpKey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Holds session deletions from Pound until they are committed. A balancer that cannot reach its
 * backends deletes all their sessions, often just before a failover. An early deletion is therefore
 * delayed, and is discarded if the session reappears or its service loses all sessions.
 *
 * <p>A reported deletion stays here until it is committed, so that it can be reported again if it
 * was lost. Deletions beyond the capacity are only counted, and the leader expires those sessions
 * later.
 *
 * <p>Not thread-safe.
 */
final class HeldDeletes {
  private final int bound;
  private final Map<HttpKey, Held> held = new LinkedHashMap<>();
  private final Map<Mirror.ServiceId, Set<Long>> backends = new HashMap<>();
  private final Map<Mirror.ServiceId, Integer> waiting = new HashMap<>();
  private long overflows;
  private long returned;
  private long massDropped;

  private static final class Held {
    final long dueMs;
    boolean told;

    Held(long dueMs) {
      this.dueMs = dueMs;
    }
  }

  HeldDeletes(int bound) {
    this.bound = bound;
  }

  /** Returns the number of pending deletions, including those already reported to the cluster. */
  int size() {
    return held.size();
  }

  /** Returns how many deletions were ignored because the capacity was reached. */
  long overflows() {
    return overflows;
  }

  /** Returns how many deletions were cancelled because the session reappeared. */
  long returned() {
    return returned;
  }

  /**
   * Returns how many deletions were discarded because a service lost all its sessions or the clock
   * stepped.
   */
  long massDropped() {
    return massDropped;
  }

  /**
   * Adds a pending deletion.
   *
   * @param backend the session's backend, or null if unknown
   * @param dueMs when to report the deletion, by the monotonic clock
   * @return false if the capacity is reached
   */
  boolean add(HttpKey key, @Nullable Long backend, long dueMs) {
    if (held.containsKey(key)) {
      return true;
    }
    if (held.size() >= bound) {
      overflows++;
      return false;
    }
    held.put(key, new Held(dueMs));
    Mirror.ServiceId service = Mirror.ServiceId.of(key);
    waiting.merge(service, 1, Integer::sum);
    if (backend != null) {
      backends.computeIfAbsent(service, s -> new TreeSet<>()).add(backend);
    }
    return true;
  }

  /** Counts a deletion that was discarded without being queued. */
  void discard() {
    massDropped++;
  }

  /**
   * Returns whether a deletion of the session is pending, even if already reported to the cluster.
   */
  boolean holds(HttpKey key) {
    return held.containsKey(key);
  }

  /** Returns whether the session's pending deletion was reported to the cluster. */
  boolean isTold(HttpKey key) {
    Held entry = held.get(key);
    return entry != null && entry.told;
  }

  /** Cancels the pending deletion of a session that has reappeared. */
  void cancel(HttpKey key) {
    Held gone = held.remove(key);
    if (gone != null && !gone.told) {
      returned++;
      released(Mirror.ServiceId.of(key));
    }
  }

  /** Returns the number of the service's deletions that are not yet reported to the cluster. */
  int waiting(Mirror.ServiceId service) {
    return waiting.getOrDefault(service, 0);
  }

  /**
   * Returns the backends of the service's deleted sessions. The set is reset when the service has
   * no unreported deletions left.
   */
  Set<Long> backends(Mirror.ServiceId service) {
    return backends.getOrDefault(service, Set.of());
  }

  /** Discards the service's unreported deletions, so that those sessions stay in the cluster. */
  void drop(Mirror.ServiceId service) {
    int before = held.size();
    held.entrySet()
        .removeIf(e -> !e.getValue().told && Mirror.ServiceId.of(e.getKey()).equals(service));
    massDropped += before - held.size();
    waiting.remove(service);
    backends.remove(service);
  }

  /** Returns the keys of the unreported deletions whose delay has elapsed. */
  List<HttpKey> due(long nowMs) {
    List<HttpKey> due = new ArrayList<>();
    held.forEach(
        (key, entry) -> {
          if (!entry.told && entry.dueMs <= nowMs) {
            due.add(key);
          }
        });
    return due;
  }

  /** Records that the deletion was submitted to the ingest queue. */
  void told(HttpKey key) {
    Held entry = held.get(key);
    if (entry != null && !entry.told) {
      entry.told = true;
      released(Mirror.ServiceId.of(key));
    }
  }

  /**
   * Marks all reported deletions for resubmission, because the ingest queue may have dropped them.
   */
  void tellAgain() {
    held.forEach(
        (key, entry) -> {
          if (entry.told) {
            entry.told = false;
            waiting.merge(Mirror.ServiceId.of(key), 1, Integer::sum);
          }
        });
  }

  /** Returns the keys of the deletions that were reported, but are not known to be committed. */
  List<HttpKey> unconfirmed() {
    List<HttpKey> told = new ArrayList<>();
    held.forEach(
        (key, entry) -> {
          if (entry.told) {
            told.add(key);
          }
        });
    return told;
  }

  /** Removes a reported deletion once the session is gone from the replicated state. */
  void confirmed(HttpKey key) {
    Held entry = held.get(key);
    if (entry != null && entry.told) {
      held.remove(key);
    }
  }

  /** Discards all pending deletions. Called when this member loses leadership or the VIP. */
  void clear() {
    held.clear();
    waiting.clear();
    backends.clear();
  }

  private void released(Mirror.ServiceId service) {
    waiting.merge(service, -1, Integer::sum);
    if (waiting.getOrDefault(service, 0) <= 0) {
      waiting.remove(service);
      backends.remove(service);
    }
  }
}
