package io.ssyncd.haproxy.active;

import io.ssyncd.haproxy.table.PackedKeyMap;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.session.OpaqueKey;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The keys of summed tables that one receiver must get. A full queue falls back to a pass over all
 * keys. A pass cannot find removed keys, so those are kept separately, up to the limit of the
 * store. Changed keys overtake such a pass, and keys that are counted repeatedly overtake new ones,
 * so that a flood of addresses does not delay a limit. Guarded by the {@link CounterStore}'s
 * monitor.
 */
final class KeyQueue {
  static final int MAX_KEYS = 65_536;

  private final Supplier<List<CounterShare>> allShares;
  private final Set<OpaqueKey> repeated = new LinkedHashSet<>();
  private final Set<OpaqueKey> changed = new LinkedHashSet<>();
  private final Deque<CounterShare> sharesOfPass = new ArrayDeque<>();
  private Iterator<OpaqueKey> keysOfShare = Collections.emptyIterator();
  private final int maxRemoved;
  private PackedKeyMap removed = new PackedKeyMap();
  private Iterator<OpaqueKey> nextRemoved = Collections.emptyIterator();
  private boolean passRequested;
  private long overflows;

  KeyQueue(Supplier<List<CounterShare>> allShares, int maxRemoved) {
    this.maxRemoved = maxRemoved;
    this.allShares = allShares;
  }

  void add(OpaqueKey key) {
    add(key, /* repeatedUse= */ false);
  }

  void add(OpaqueKey key, boolean repeatedUse) {
    if (repeatedUse && repeated.size() < MAX_KEYS) {
      changed.remove(key);
      repeated.add(key);
    } else if (changed.size() < MAX_KEYS) {
      changed.add(key);
    } else if (!changed.contains(key)) {
      overflows += passRequested ? 0 : 1;
      passRequested = true;
    }
  }

  /** Adds a key that may no longer be in any share. */
  void addRemoved(OpaqueKey key) {
    if (removed.size() < maxRemoved) {
      removed.put(key);
    } else {
      add(key);
    }
  }

  /** Replaces a running pass with a new one. */
  void addAll() {
    sharesOfPass.clear();
    keysOfShare = Collections.emptyIterator();
    passRequested = true;
  }

  /** Frees the queued keys of a receiver that is not expected to return. */
  void replaceWithPass() {
    repeated.clear();
    changed.clear();
    removed = removed.size() == 0 ? removed : new PackedKeyMap();
    nextRemoved = Collections.emptyIterator();
    addAll();
  }

  boolean isEmpty() {
    return repeated.isEmpty() && changed.isEmpty() && removed.size() == 0 && !isInPass();
  }

  boolean isInPass() {
    return passRequested || !sharesOfPass.isEmpty() || keysOfShare.hasNext();
  }

  @Nullable OpaqueKey poll() {
    if (!repeated.isEmpty() || !changed.isEmpty()) {
      Iterator<OpaqueKey> first = (repeated.isEmpty() ? changed : repeated).iterator();
      OpaqueKey key = first.next();
      first.remove();
      return key;
    }
    if (removed.size() > 0) {
      if (!nextRemoved.hasNext()) {
        nextRemoved = removed.keysByTable().get(0);
      }
      OpaqueKey key = nextRemoved.next();
      removed.remove(key);
      return key;
    }
    while (!keysOfShare.hasNext()) {
      if (!sharesOfPass.isEmpty()) {
        keysOfShare = sharesOfPass.remove().keys();
      } else if (passRequested) {
        passRequested = false;
        sharesOfPass.addAll(allShares.get());
      } else {
        keysOfShare = Collections.emptyIterator();
        return null;
      }
    }
    return keysOfShare.next();
  }

  NodeStatus.QueueStatus status(String name) {
    int depth = Math.max(repeated.size(), changed.size());
    // Shows the part that is closer to its limit.
    return (long) removed.size() * MAX_KEYS > (long) depth * maxRemoved
        ? new NodeStatus.QueueStatus(name, removed.size(), maxRemoved, overflows)
        : new NodeStatus.QueueStatus(name, depth, MAX_KEYS, overflows);
  }
}
