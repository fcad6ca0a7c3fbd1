package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.session.OpaqueKey;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The keys that the link itself must write, between the chunks of any other work. Those that can be
 * bans go first. Thread-safe.
 */
final class DueKeys {
  /** Beyond this many keys, a full write replaces the queue. Bans have as many places again. */
  private static final int MAX_KEYS = 131_072;

  private final Set<OpaqueKey> urgent = new LinkedHashSet<>();
  private final Set<OpaqueKey> others = new LinkedHashSet<>();

  /** Other balancers' new entries for which the pending changes had no room. */
  private final Deque<StickEntry> unqueued = new ArrayDeque<>();

  private volatile boolean empty = true;
  private boolean overflowed;
  private long overflows;

  synchronized void add(OpaqueKey key, boolean mayBeBan) {
    Set<OpaqueKey> to = mayBeBan ? urgent : others;
    if (to.size() < MAX_KEYS) {
      to.add(key);
    } else {
      overflows += overflowed ? 0 : 1;
      overflowed = true;
    }
    empty = false;
  }

  synchronized void addUnqueued(StickEntry entry) {
    if (unqueued.size() < MAX_KEYS) {
      unqueued.add(entry);
    } else {
      overflows++;
    }
    empty = false;
  }

  boolean isEmpty() {
    return empty;
  }

  synchronized @Nullable OpaqueKey poll() {
    Iterator<OpaqueKey> first = (urgent.isEmpty() ? others : urgent).iterator();
    if (!first.hasNext()) {
      empty = unqueued.isEmpty() && !overflowed;
      return null;
    }
    OpaqueKey key = first.next();
    first.remove();
    return key;
  }

  synchronized @Nullable StickEntry pollUnqueued() {
    return unqueued.poll();
  }

  /** Returns true once after a key was dropped. */
  synchronized boolean pollOverflow() {
    boolean result = overflowed;
    overflowed = false;
    return result;
  }

  synchronized void discard(Predicate<OpaqueKey> keys) {
    unqueued.removeIf(entry -> keys.test(entry.key()));
  }

  synchronized NodeStatus.QueueStatus status() {
    return new NodeStatus.QueueStatus(
        "haproxy direct writes", Math.max(urgent.size(), others.size()), MAX_KEYS, overflows);
  }
}
