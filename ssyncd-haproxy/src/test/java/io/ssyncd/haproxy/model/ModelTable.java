package io.ssyncd.haproxy.model;

import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** The stick table of one process. Times are the simulator's, in milliseconds. */
final class ModelTable {
  /** The update IDs of entries that a peer has created lie beyond those of all local updates. */
  private static final long REMOTE_IDS = 1L << 31;

  static final class Entry {
    final String key;
    int serverId;
    @Nullable String serverName;
    long tag;
    long expiresMs;
    long updateId;

    /** The streams that track the entry. While there are any, nothing removes it. */
    int trackers;

    /** When the table next examines the entry. A short lifetime from a peer does not advance it. */
    private long queuedUntilMs;

    private long queueRank;

    private Entry(String key) {
      this.key = key;
    }
  }

  final int size;

  /** 0 in a table without {@code expire}. */
  final int expireMs;

  /** The requests that await their response. A stick rule has allocated an entry for each. */
  int pendingRequests;

  /** The entries that threads have allocated for peers' updates, and are about to free. */
  int briefAllocations;

  private final LongSupplier nowMs;
  private final Map<String, Entry> byKey = new TreeMap<>();
  private final NavigableMap<Long, Entry> byUpdate = new TreeMap<>();
  private final NavigableSet<Entry> expiryQueue =
      new TreeSet<>(
          Comparator.<Entry>comparingLong(entry -> entry.queuedUntilMs)
              .thenComparingLong(entry -> entry.queueRank));
  private long queued;
  private long updates;
  private long lastLocalUpdateId;

  ModelTable(int size, int expireMs, LongSupplier nowMs) {
    this.size = size;
    this.expireMs = expireMs;
    this.nowMs = nowMs;
  }

  /** Also returns an expired entry that the table has not examined yet. */
  @Nullable Entry get(String key) {
    removeExpired();
    return byKey.get(key);
  }

  int used() {
    removeExpired();
    return byKey.size() + pendingRequests;
  }

  Collection<Entry> entries() {
    removeExpired();
    return List.copyOf(byKey.values());
  }

  /** Returns the entry with the lowest update ID in the range, or null. */
  @Nullable Entry nextUpdate(long afterId, long maxId) {
    removeExpired();
    Map.Entry<Long, Entry> next = byUpdate.higherEntry(afterId);
    return next == null || next.getKey() > maxId ? null : next.getValue();
  }

  long lastLocalUpdateId() {
    return lastLocalUpdateId;
  }

  long remainingMs(Entry entry) {
    return expireMs == 0 ? 0 : Math.max(0, entry.expiresMs - nowMs.getAsLong());
  }

  /** Creates or renews an entry for a client or an operator, and queues it for the peers. */
  Entry storeLocal(String key) {
    Entry entry = store(key, expireMs);
    lastLocalUpdateId = ++updates;
    renumber(entry, lastLocalUpdateId);
    return entry;
  }

  /** Creates or overwrites an entry for a peer. An unsent local update stays queued. */
  Entry storeRemote(String key, long lifetimeMs) {
    Entry entry = store(key, lifetimeMs);
    if (entry.updateId == 0) {
      renumber(entry, ++updates + REMOTE_IDS);
    }
    return entry;
  }

  private Entry store(String key, long lifetimeMs) {
    Entry entry = get(key);
    if (entry == null) {
      while (byKey.size() >= size) {
        removeOrRequeueFirst(expiryQueue.first().queuedUntilMs);
      }
      entry = new Entry(key);
      byKey.put(key, entry);
      enqueue(entry, nowMs.getAsLong() + expireMs);
    }
    entry.expiresMs = nowMs.getAsLong() + lifetimeMs;
    return entry;
  }

  private void renumber(Entry entry, long updateId) {
    byUpdate.remove(entry.updateId);
    entry.updateId = updateId;
    byUpdate.put(updateId, entry);
  }

  /** Ends one stream's tracking. Like HAProxy, it removes the entry if it has expired. */
  void release(Entry entry) {
    if (--entry.trackers > 0) {
      return;
    }
    if (expireMs != 0 && remainingMs(entry) == 0) {
      remove(entry);
    } else if (!expiryQueue.contains(entry)) {
      enqueue(entry, entry.expiresMs);
    }
  }

  /** Also drops the entry's unsent update. Returns false if the entry is in use, and so stays. */
  boolean remove(Entry entry) {
    if (entry.trackers > 0) {
      return false;
    }
    byKey.remove(entry.key);
    byUpdate.remove(entry.updateId);
    expiryQueue.remove(entry);
    return true;
  }

  private void removeExpired() {
    while (expireMs != 0
        && !expiryQueue.isEmpty()
        && expiryQueue.first().queuedUntilMs <= nowMs.getAsLong()) {
      removeOrRequeueFirst(nowMs.getAsLong());
    }
  }

  private void removeOrRequeueFirst(long expiringByMs) {
    Entry entry = expiryQueue.pollFirst();
    if (entry.expiresMs <= expiringByMs) {
      remove(entry);
    } else {
      enqueue(entry, entry.expiresMs);
    }
  }

  private void enqueue(Entry entry, long untilMs) {
    entry.queuedUntilMs = untilMs;
    entry.queueRank = ++queued;
    expiryQueue.add(entry);
  }
}
