package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.table.PackedKeyMap;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.session.OpaqueKey;
import java.util.Collection;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/**
 * The entries that HAProxy must still delete; see {@link Eraser}. They have left the mirror, and
 * outlast the connection, because a reload transfers them. Thread-safe.
 */
final class Erasures {
  /** Further entries that are in use stay blank until they expire. */
  private static final int MAX_IN_USE = 65_536;

  private static final int KEYS_PER_BATCH = 4096;

  enum Reason {
    /** The mirror had the entry. */
    DELETED,
    /** The mirror lacked the entry, but HAProxy may hold a blank or an expired one. */
    PURGED_UNSEEN,
    /** A use that crosses the erasure renews the entry. */
    EXPIRED
  }

  private static final List<Reason> REASONS = List.of(Reason.values());

  /**
   * @param decisions the {@link StickEntry#hashOfDecisions} of the deleted version
   */
  record Erasure(Reason reason, long decisions) {}

  /** The mirrors and the tombstones bound it. */
  private final PackedKeyMap queued = new PackedKeyMap();

  private final Map<OpaqueKey, Erasure> running = new LinkedHashMap<>();

  /** The entries that are blank, but that a stream kept HAProxy from deleting. */
  private final Set<OpaqueKey> inUse = new LinkedHashSet<>();

  private boolean retryDue;
  private volatile int size;

  synchronized void add(OpaqueKey key, Reason reason, long decisions) {
    if (reason == Reason.DELETED || queued.get(key) == null) {
      queued.put(key, REASONS.indexOf(reason), decisions);
      count();
    }
  }

  private void count() {
    size = queued.size() + running.size() + inUse.size();
  }

  /** Returns whether a report shows only what is being deleted. Any other one ends the erasure. */
  boolean explains(StickEntry reported) {
    if (size == 0) {
      return false;
    }
    synchronized (this) {
      OpaqueKey key = reported.key();
      Erasure erasure =
          Optional.ofNullable(queued.get(key))
              .map(Erasures::unpack)
              .filter(each -> each.reason() == Reason.DELETED)
              .orElse(running.get(key));
      boolean deleted = erasure != null && erasure.reason() == Reason.DELETED;
      if ((deleted && erasure != null && erasure.decisions() == reported.hashOfDecisions())
          || ((deleted || inUse.contains(key)) && reported.isBlank())) {
        return true;
      }
      cancel(key);
      return false;
    }
  }

  private static Erasure unpack(long[] values) {
    return new Erasure(REASONS.get((int) values[0]), values[1]);
  }

  /**
   * Call when the key has an entry again. If its erasure is running, the eraser writes it again.
   */
  void cancel(OpaqueKey key) {
    if (size > 0) {
      synchronized (this) {
        queued.remove(key);
        inUse.remove(key);
        running.replace(key, new Erasure(Reason.EXPIRED, 0));
        count();
      }
    }
  }

  /** Makes the entries that were in use due again. */
  synchronized void retry() {
    retryDue = !inUse.isEmpty();
  }

  boolean hasWork() {
    if (size == 0) {
      return false;
    }
    synchronized (this) {
      return queued.size() > 0 || retryDue;
    }
  }

  /** Returns whether every entry is deleted or at least blank. */
  synchronized boolean isSettled() {
    return queued.size() == 0 && running.isEmpty();
  }

  /**
   * Starts the next batch, and returns it. Each one must end with {@link #finish} or {@link
   * #abort}.
   */
  synchronized Map<OpaqueKey, Erasure> start() {
    for (Iterator<OpaqueKey> keys : queued.keysByTable()) {
      while (keys.hasNext() && running.size() < KEYS_PER_BATCH) {
        OpaqueKey key = keys.next();
        running.put(key, unpack(Objects.requireNonNull(queued.get(key))));
      }
    }
    running.keySet().forEach(queued::remove);
    if (retryDue) {
      inUse.forEach(key -> running.putIfAbsent(key, new Erasure(Reason.EXPIRED, 0)));
    }
    retryDue = false;
    return new LinkedHashMap<>(running);
  }

  /**
   * @param blanked the keys that are now blank and in use
   * @param gone the keys that need no retry
   */
  synchronized void finish(Collection<OpaqueKey> blanked, Collection<OpaqueKey> gone) {
    gone.forEach(inUse::remove);
    blanked.stream().limit(Math.max(0, MAX_IN_USE - inUse.size())).forEach(inUse::add);
    running.clear();
    count();
  }

  synchronized void abort() {
    running.forEach(
        (key, erasure) -> {
          if (erasure.reason() != Reason.EXPIRED) {
            add(key, erasure.reason(), erasure.decisions());
          }
        });
    running.clear();
    count();
  }

  synchronized NodeStatus.QueueStatus status() {
    return new NodeStatus.QueueStatus("haproxy deletions in use", inUse.size(), MAX_IN_USE, 0);
  }
}
