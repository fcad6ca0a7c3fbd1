package io.ssyncd.sink.pair;

import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;

/** Counters that are shared by all connections to legacy backups. Thread-safe. */
final class LegacyBackupCounters {
  private final AtomicLong frames = new AtomicLong();
  private final ConcurrentSkipListMap<String, AtomicLong> notSent = new ConcurrentSkipListMap<>();
  private final ConcurrentSkipListMap<String, AtomicLong> dropped = new ConcurrentSkipListMap<>();
  private volatile boolean multipleServicesSent;

  void countSentFrame() {
    frames.incrementAndGet();
  }

  void countUnsendableChange(String reason) {
    notSent.computeIfAbsent(reason, unused -> new AtomicLong()).incrementAndGet();
  }

  void countDisconnect(String reason) {
    dropped.computeIfAbsent(reason, unused -> new AtomicLong()).incrementAndGet();
  }

  void recordListenerWithMultipleServices() {
    multipleServicesSent = true;
  }

  long sentFrameCount() {
    return frames.get();
  }

  boolean hasSeenListenerWithMultipleServices() {
    return multipleServicesSent;
  }

  SortedMap<String, Long> unsentChangeCountsByReason() {
    return copyCounterValues(notSent);
  }

  SortedMap<String, Long> disconnectsByReason() {
    return copyCounterValues(dropped);
  }

  private static SortedMap<String, Long> copyCounterValues(
      ConcurrentSkipListMap<String, AtomicLong> counters) {
    SortedMap<String, Long> values = new TreeMap<>();
    counters.forEach((reason, count) -> values.put(reason, count.get()));
    return values;
  }
}
