package io.ssyncd.embed.internal;

import io.ssyncd.session.Bytes;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.StampedLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps local reads from seeing a part of a transaction. The log's thread never waits for a copy of
 * a large map, because that would delay the renewal of leases.
 */
final class ReadIsolation {
  /** A copy in progress, with the earlier entry of each key that has changed since it began. */
  private static final class Scan {
    final Bytes map;
    final Map<Bytes, Optional<StoredEntry>> replaced = new ConcurrentHashMap<>();

    Scan(Bytes map) {
      this.map = map;
    }
  }

  private final StampedLock transactionLock = new StampedLock();
  private final List<Scan> scans = new CopyOnWriteArrayList<>();

  /** Runs a short read without side effects. It may run twice. */
  <T> T lookUp(Supplier<T> read) {
    long stamp = transactionLock.tryOptimisticRead();
    T result = read.get();
    return transactionLock.validate(stamp) ? result : betweenTransactions(read);
  }

  /** Copies a map as it was during this call, by undoing the changes that overlap with the copy. */
  List<StoredEntry> copy(Bytes map, Supplier<Collection<StoredEntry>> liveEntries) {
    Scan scan = new Scan(map);
    var unused = betweenTransactions(() -> scans.add(scan));
    List<StoredEntry> entries;
    try {
      entries = new ArrayList<>(liveEntries.get());
    } finally {
      scans.remove(scan);
    }
    Map<Bytes, Optional<StoredEntry>> replaced = new HashMap<>(scan.replaced);
    if (!replaced.isEmpty()) {
      entries.removeIf(entry -> replaced.containsKey(entry.key()));
      replaced.values().forEach(earlier -> earlier.ifPresent(entries::add));
    }
    return entries;
  }

  /** The log's thread calls this before it changes any entry. */
  void beforeChange(Bytes map, Bytes key, @Nullable StoredEntry current) {
    for (Scan scan : scans) {
      if (scan.map.equals(map)) {
        scan.replaced.putIfAbsent(key, Optional.ofNullable(current));
      }
    }
  }

  /** Applies the writes of one transaction. */
  void applyAtomically(Runnable writes) {
    long stamp = transactionLock.writeLock();
    try {
      writes.run();
    } finally {
      transactionLock.unlockWrite(stamp);
    }
  }

  private <T> T betweenTransactions(Supplier<T> action) {
    long stamp = transactionLock.readLock();
    try {
      return action.get();
    } finally {
      transactionLock.unlockRead(stamp);
    }
  }
}
