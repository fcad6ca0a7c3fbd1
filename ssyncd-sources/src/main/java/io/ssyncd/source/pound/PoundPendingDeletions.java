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
 * backends deletes all their sessions, often just before a failover. The deletion of an unexpired
 * session is therefore delayed, and is discarded if the session reappears or its service loses all
 * sessions.
 *
 * <p>A reported deletion stays here until it is committed, so that it can be reported again if it
 * was lost. Deletions beyond the capacity are only counted, and the leader expires those sessions
 * later.
 *
 * <p>Not thread-safe.
 */
final class PoundPendingDeletions {
  private final int capacity;
  private final Map<HttpKey, PendingDeletion> pending = new LinkedHashMap<>();
  private final Map<Mirror.ServiceId, Set<Long>> backends = new HashMap<>();
  private final Map<Mirror.ServiceId, Integer> unreportedByService = new HashMap<>();
  private long overflows;
  private long cancelledCount;
  private long discardedCount;

  private static final class PendingDeletion {
    final long dueMs;
    boolean reported;

    PendingDeletion(long dueMs) {
      this.dueMs = dueMs;
    }
  }

  PoundPendingDeletions(int capacity) {
    this.capacity = capacity;
  }

  /** Returns the number of pending deletions, including those already reported to the cluster. */
  int size() {
    return pending.size();
  }

  /**
   * Returns how many session deletions were ignored because the maximum number of deletions was
   * already pending.
   */
  long overflowCount() {
    return overflows;
  }

  /** Returns how many deletions were cancelled because the session reappeared. */
  long cancelledCount() {
    return cancelledCount;
  }

  /**
   * Returns how many of Pound's session deletions were deliberately not replicated. That happens if
   * a service loses all its sessions at once, or if a clock step may have made Pound expire a
   * session early.
   */
  long discardedCount() {
    return discardedCount;
  }

  /**
   * Adds a session deletion whose replication is delayed.
   *
   * @param backend the session's backend, or null if unknown
   * @param dueMs when to submit the deletion for replication, by the monotonic clock
   * @return false if the maximum number of deletions is already pending
   */
  boolean add(HttpKey key, @Nullable Long backend, long dueMs) {
    if (pending.containsKey(key)) {
      return true;
    }
    if (pending.size() >= capacity) {
      overflows++;
      return false;
    }
    pending.put(key, new PendingDeletion(dueMs));
    Mirror.ServiceId service = Mirror.ServiceId.of(key);
    unreportedByService.merge(service, 1, Integer::sum);
    if (backend != null) {
      backends.computeIfAbsent(service, s -> new TreeSet<>()).add(backend);
    }
    return true;
  }

  /**
   * Increments {@link #discardedCount()} for a session deletion that the caller decided not to
   * replicate, and that was therefore never pending.
   */
  void incrementDiscardedCount() {
    discardedCount++;
  }

  /**
   * Returns whether a deletion of the session is pending, even if already reported to the cluster.
   */
  boolean contains(HttpKey key) {
    return pending.containsKey(key);
  }

  /** Returns whether the session's pending deletion was reported to the cluster. */
  boolean isDeletionSubmitted(HttpKey key) {
    PendingDeletion entry = pending.get(key);
    return entry != null && entry.reported;
  }

  /** Cancels the pending deletion of a session that has reappeared. */
  void cancel(HttpKey key) {
    PendingDeletion gone = pending.remove(key);
    if (gone != null && !gone.reported) {
      cancelledCount++;
      decrementUnsubmittedDeletionCount(Mirror.ServiceId.of(key));
    }
  }

  /** Returns the number of the service's deletions that are not yet reported to the cluster. */
  int unsubmittedDeletionCount(Mirror.ServiceId service) {
    return unreportedByService.getOrDefault(service, 0);
  }

  /**
   * Returns the backends of the service's recently deleted sessions. The set is cleared when the
   * service has no more deletions waiting to be submitted for replication.
   */
  Set<Long> backendsOfDeletedSessions(Mirror.ServiceId service) {
    return backends.getOrDefault(service, Set.of());
  }

  /**
   * Discards the service's session deletions that were not yet submitted for replication, so that
   * those sessions stay in the replicated state.
   */
  void discardUnsubmittedDeletions(Mirror.ServiceId service) {
    int before = pending.size();
    pending
        .entrySet()
        .removeIf(e -> !e.getValue().reported && Mirror.ServiceId.of(e.getKey()).equals(service));
    discardedCount += before - pending.size();
    unreportedByService.remove(service);
    backends.remove(service);
  }

  /**
   * Returns the keys of the sessions whose deletion delay has elapsed, and whose deletion was not
   * yet submitted for replication.
   */
  List<HttpKey> dueKeys(long nowMs) {
    List<HttpKey> due = new ArrayList<>();
    pending.forEach(
        (key, entry) -> {
          if (!entry.reported && entry.dueMs <= nowMs) {
            due.add(key);
          }
        });
    return due;
  }

  /** Records that the deletion was submitted to the ingest queue. */
  void markDeletionSubmitted(HttpKey key) {
    PendingDeletion entry = pending.get(key);
    if (entry != null && !entry.reported) {
      entry.reported = true;
      decrementUnsubmittedDeletionCount(Mirror.ServiceId.of(key));
    }
  }

  /**
   * Marks all reported deletions for resubmission, because the ingest queue may have dropped them.
   */
  void markAllForResubmission() {
    pending.forEach(
        (key, entry) -> {
          if (entry.reported) {
            entry.reported = false;
            unreportedByService.merge(Mirror.ServiceId.of(key), 1, Integer::sum);
          }
        });
  }

  /**
   * Returns the keys of the sessions whose deletion was submitted for replication, but is not yet
   * known to be committed.
   */
  List<HttpKey> submittedButUncommittedKeys() {
    List<HttpKey> reportedKeys = new ArrayList<>();
    pending.forEach(
        (key, entry) -> {
          if (entry.reported) {
            reportedKeys.add(key);
          }
        });
    return reportedKeys;
  }

  /** Removes a reported deletion once the session is gone from the replicated state. */
  void markCommitted(HttpKey key) {
    PendingDeletion entry = pending.get(key);
    if (entry != null && entry.reported) {
      pending.remove(key);
    }
  }

  /** Discards all pending deletions. Called when this member loses leadership or the VIP. */
  void clear() {
    pending.clear();
    unreportedByService.clear();
    backends.clear();
  }

  private void decrementUnsubmittedDeletionCount(Mirror.ServiceId service) {
    unreportedByService.merge(service, -1, Integer::sum);
    if (unreportedByService.getOrDefault(service, 0) <= 0) {
      unreportedByService.remove(service);
      backends.remove(service);
    }
  }
}
