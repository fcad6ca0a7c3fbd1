package io.ssyncd.pound.standin;

import java.util.Arrays;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reimplements Pound's session hash table, so that dumps have the same order as Pound's. It uses
 * linear hashing as in OpenSSL's LHASH (1.1 to 3.0), with a 32-bit FNV hash that sign-extends the
 * key's bytes. Buckets are split or merged one at a time, and iterated from last to first.
 *
 * <p>Not thread-safe; guarded by the service's lock.
 */
final class PoundSessionHashTable {
  private static final int FNV_OFFSET = 0x811c9dc5;
  private static final int FNV_PRIME = 0x01000193;

  /** The minimum number of allocated buckets. A new hash table uses only half of them. */
  private static final int MIN_BUCKETS = 16;

  /**
   * The value that represents a load factor of one entry per bucket. Load factors are scaled by
   * this value, so that they can be stored as integers.
   */
  private static final int LOAD_UNIT = 256;

  /** At or above this load factor, an insertion first splits a bucket. */
  private static final int SPLIT_LOAD = 2 * LOAD_UNIT;

  /** At or below this load factor, a removal merges two buckets. */
  private static final int MERGE_LOAD = LOAD_UNIT;

  /** One session in a bucket's linked list. */
  static final class SessionEntry {
    final byte[] key;
    private final long hash;
    int backend;
    long lastAccess;
    private @Nullable SessionEntry next;

    SessionEntry(byte[] key, int backend, long lastAccess) {
      this.key = key;
      this.hash = hash(key);
      this.backend = backend;
      this.lastAccess = lastAccess;
    }

    private boolean hasKey(byte[] otherKey, long otherHash) {
      return hash == otherHash && Arrays.equals(key, otherKey);
    }
  }

  private @Nullable SessionEntry[] buckets = new @Nullable SessionEntry[MIN_BUCKETS];
  private int inUse = MIN_BUCKETS / 2;

  /**
   * The number of buckets in use at the start of the current round of splits, always a power of
   * two. Linear hashing grows the table by splitting one bucket at a time. A round ends when each
   * bucket has been split once, and this number then doubles.
   */
  private int level = MIN_BUCKETS / 2;

  /** Index of the next bucket to split. Lower buckets have already been split in this round. */
  private int split;

  private int size;
  private int mergeLoad = MERGE_LOAD;

  static long hash(byte[] key) {
    int hash = FNV_OFFSET;
    for (byte b : key) {
      hash = (hash ^ b) * FNV_PRIME;
    }
    return Integer.toUnsignedLong(hash);
  }

  int size() {
    return size;
  }

  @Nullable SessionEntry find(byte[] key) {
    long hash = hash(key);
    for (SessionEntry e = buckets[bucketOf(hash)]; e != null; e = e.next) {
      if (e.hasKey(key, hash)) {
        return e;
      }
    }
    return null;
  }

  /**
   * Adds the entry, or updates the entry with the same key. Returns true if the key already
   * existed.
   */
  boolean put(SessionEntry entry) {
    if (fixedPointLoadFactor() >= SPLIT_LOAD) {
      grow();
    }
    int bucket = bucketOf(entry.hash);
    SessionEntry last = null;
    for (SessionEntry e = buckets[bucket]; e != null; e = e.next) {
      if (e.hasKey(entry.key, entry.hash)) {
        e.backend = entry.backend;
        e.lastAccess = entry.lastAccess;
        return true;
      }
      last = e;
    }
    if (last == null) {
      buckets[bucket] = entry;
    } else {
      last.next = entry;
    }
    size++;
    return false;
  }

  /** Removes and returns the key's entry, or returns null if there is none. */
  @Nullable SessionEntry remove(byte[] key) {
    long hash = hash(key);
    int bucket = bucketOf(hash);
    SessionEntry before = null;
    for (SessionEntry e = buckets[bucket]; e != null; before = e, e = e.next) {
      if (e.hasKey(key, hash)) {
        if (before == null) {
          buckets[bucket] = e.next;
        } else {
          before.next = e.next;
        }
        size--;
        if (inUse > MIN_BUCKETS && fixedPointLoadFactor() <= mergeLoad) {
          shrink();
        }
        return e;
      }
    }
    return null;
  }

  /**
   * Visits every entry in Pound's dump order. The action may remove the entry that it is visiting.
   */
  void forEach(Consumer<SessionEntry> action) {
    for (int i = inUse - 1; i >= 0; i--) {
      SessionEntry e = buckets[i];
      while (e != null) {
        SessionEntry next = e.next;
        action.accept(e);
        e = next;
      }
    }
  }

  /**
   * Visits every entry like {@link #forEach}, and lets the action remove many entries safely. A
   * removal can normally merge two buckets, which would move entries during the iteration. Merging
   * is therefore suspended unless the table is almost empty.
   */
  void forEachAllowingRemovals(Consumer<SessionEntry> action) {
    mergeLoad = 0;
    try {
      forEach(action);
    } finally {
      mergeLoad = MERGE_LOAD;
    }
  }

  private long fixedPointLoadFactor() {
    return (long) size * LOAD_UNIT / inUse;
  }

  private int bucketOf(long hash) {
    int bucket = (int) (hash % level);
    return bucket < split ? (int) (hash % (2L * level)) : bucket;
  }

  private void grow() {
    int from = split;
    int to = level + split;
    int wide = 2 * level;
    if (to >= buckets.length) {
      buckets = Arrays.copyOf(buckets, 2 * buckets.length);
    }
    SessionEntry stay = null;
    SessionEntry stayLast = null;
    SessionEntry moved = null;
    for (SessionEntry e = buckets[from]; e != null; ) {
      SessionEntry next = e.next;
      if (e.hash % wide == from) {
        e.next = null;
        if (stayLast == null) {
          stay = e;
        } else {
          stayLast.next = e;
        }
        stayLast = e;
      } else {
        // Prepend the entry to the new bucket's list. This reverses the order of the moved entries,
        // as in the OpenSSL hash table that Pound uses.
        e.next = moved;
        moved = e;
      }
      e = next;
    }
    buckets[from] = stay;
    buckets[to] = moved;
    inUse++;
    split++;
    if (split == level) {
      level = wide;
      split = 0;
    }
  }

  private void shrink() {
    if (split == 0) {
      level /= 2;
      split = level;
    }
    split--;
    int from = level + split;
    SessionEntry tail = buckets[from];
    buckets[from] = null;
    SessionEntry e = buckets[split];
    if (e == null) {
      buckets[split] = tail;
    } else {
      while (e.next != null) {
        e = e.next;
      }
      e.next = tail;
    }
    inUse--;
  }
}
