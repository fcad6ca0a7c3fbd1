package io.ssyncd.sink.pair;

import com.google.common.util.concurrent.AtomicLongMap;
import java.util.concurrent.atomic.AtomicLong;

/** Counters that are shared by all connections to legacy backups. Thread-safe. */
final class LegacyBackupCounters {
  final AtomicLong frames = new AtomicLong();

  /** The changes that the legacy protocol cannot carry, by reason. */
  final AtomicLongMap<String> notSent = AtomicLongMap.create();

  /** The disconnected or refused backups, by reason. */
  final AtomicLongMap<String> dropped = AtomicLongMap.create();

  /** Whether sessions of several services of one listener have been sent. */
  volatile boolean multipleServicesSent;
}
