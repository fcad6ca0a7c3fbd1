package io.ssyncd.source.pound;

import com.google.common.collect.HashMultimap;
import com.google.common.collect.Maps;
import com.google.common.collect.SetMultimap;
import io.ssyncd.session.HttpKey;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the sessions that Pound has deleted until those deletions are committed to the Raft log.
 * Not thread-safe.
 *
 * <p>A balancer that cannot reach its backends deletes all their sessions, often just before a
 * failover. ssyncd therefore waits before it submits the deletion of an unexpired session for
 * replication. The deletion is cancelled if, meanwhile, the session reappears or its service loses
 * all sessions.
 *
 * <p>A submitted deletion is tracked until it is committed, so that it can be submitted again if it
 * was lost. When this collection is full, further deletions are ignored, and the leader expires
 * those sessions later.
 */
final class PoundPendingDeletions {
  private final int capacity;
  private final Map<HttpKey, PendingDeletion> pending = new LinkedHashMap<>();
  private final SetMultimap<Mirror.ServiceId, Long> backends = HashMultimap.create();

  /**
   * The keys in {@link #pending} whose deletion is not yet submitted. One expiry sweep can discard
   * a service's deletions many times, and Pound blocks its clients until ssyncd has read the
   * sweep's events, so discarding must not scan {@link #pending}.
   */
  private final SetMultimap<Mirror.ServiceId, HttpKey> unsubmittedByService = HashMultimap.create();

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

  /**
   * Returns the number of session deletions that are not yet committed, whether or not they have
   * been submitted for replication.
   */
  int size() {
    return pending.size();
  }

  /**
   * Adds a session deletion whose replication is delayed.
   *
   * @param backend the session's backend, or null if unknown
   * @param dueMs when to submit the deletion for replication, by the monotonic clock
   * @return false if the maximum number of deletions is already pending
   */
  boolean addUnlessFull(HttpKey key, @Nullable Long backend, long dueMs) {
    if (pending.containsKey(key)) {
      return true;
    }
    if (pending.size() >= capacity) {
      return false;
    }
    pending.put(key, new PendingDeletion(dueMs));
    unsubmittedByService.put(Mirror.ServiceId.of(key), key);
    if (backend != null) {
      backends.put(Mirror.ServiceId.of(key), backend);
    }
    return true;
  }

  /**
   * Returns whether the session has an uncommitted deletion, whether or not that deletion has been
   * submitted for replication.
   */
  boolean hasUncommittedDeletion(HttpKey key) {
    return pending.containsKey(key);
  }

  /**
   * Returns whether the session's uncommitted deletion has already been submitted for replication.
   */
  boolean isDeletionSubmittedToCluster(HttpKey key) {
    PendingDeletion entry = pending.get(key);
    return entry != null && entry.reported;
  }

  /** Cancels the pending deletion of a session that has reappeared. */
  void cancelDeletionIfPending(HttpKey key) {
    PendingDeletion gone = pending.remove(key);
    if (gone != null && !gone.reported) {
      removeUnsubmittedKey(key);
    }
  }

  int unsubmittedDeletionCount(Mirror.ServiceId service) {
    return unsubmittedByService.get(service).size();
  }

  /**
   * Returns the pound.cfg positions of the service's backends for which Pound has recently deleted
   * a session. The set is cleared when the service has no more deletions waiting to be submitted
   * for replication.
   */
  Set<Long> backendsOfDeletedSessions(Mirror.ServiceId service) {
    return backends.get(service);
  }

  /**
   * Discards the service's session deletions that were not yet submitted for replication, so that
   * those sessions stay in the replicated state.
   */
  void discardUnsubmittedDeletions(Mirror.ServiceId service) {
    unsubmittedByService.removeAll(service).forEach(pending::remove);
    backends.removeAll(service);
  }

  /**
   * Returns the keys of the sessions whose deletion delay has elapsed, and whose deletion was not
   * yet submitted for replication.
   */
  List<HttpKey> keysDueForDeletion(long nowMs) {
    return List.copyOf(
        Maps.filterValues(pending, entry -> !entry.reported && entry.dueMs <= nowMs).keySet());
  }

  void markDeletionSubmittedToCluster(HttpKey key) {
    PendingDeletion entry = pending.get(key);
    if (entry != null && !entry.reported) {
      entry.reported = true;
      removeUnsubmittedKey(key);
    }
  }

  /**
   * Marks all submitted but uncommitted session deletions to be submitted again, because the queue
   * that feeds the Raft log may have dropped them.
   */
  void markSubmittedDeletionsForRetry() {
    pending.forEach(
        (key, entry) -> {
          if (entry.reported) {
            entry.reported = false;
            unsubmittedByService.put(Mirror.ServiceId.of(key), key);
          }
        });
  }

  List<HttpKey> submittedButUncommittedKeys() {
    return List.copyOf(Maps.filterValues(pending, entry -> entry.reported).keySet());
  }

  /**
   * Stops tracking a session deletion that was submitted for replication. Call this method once the
   * session is gone from the replicated state.
   */
  void forgetCommittedDeletion(HttpKey key) {
    PendingDeletion entry = pending.get(key);
    if (entry != null && entry.reported) {
      pending.remove(key);
    }
  }

  /** Discards all pending deletions. Called when this member loses leadership or the VIP. */
  void clear() {
    pending.clear();
    unsubmittedByService.clear();
    backends.clear();
  }

  private void removeUnsubmittedKey(HttpKey key) {
    Mirror.ServiceId service = Mirror.ServiceId.of(key);
    if (unsubmittedByService.remove(service, key) && !unsubmittedByService.containsKey(service)) {
      backends.removeAll(service);
    }
  }
}
