package io.ssyncd.files.cluster;

import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Detects whether any replicated sticky session has changed within the last second. It polls the
 * digests of the session tables. The Raft log index is no substitute, because unrelated entries
 * advance it too. Thread-safe, and cheap to call often.
 */
public final class StickySessionActivityDetector implements BooleanSupplier {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
  private static final Duration ACTIVITY_WINDOW = Duration.ofSeconds(1);

  private final TableView table;
  private final LongSupplier nanoClock;
  private List<String> digests = List.of();
  private long polledNanos;
  private long changedNanos;

  public StickySessionActivityDetector(TableView table, LongSupplier nanoClock) {
    this.table = table;
    this.nanoClock = nanoClock;
    this.changedNanos = nanoClock.getAsLong() - ACTIVITY_WINDOW.toNanos();
    this.polledNanos = changedNanos;
  }

  @Override
  public synchronized boolean getAsBoolean() {
    long now = nanoClock.getAsLong();
    if (now - polledNanos >= POLL_INTERVAL.toNanos()) {
      List<String> before = digests;
      digests = table.counts().keySet().stream().map(table::digest).toList();
      polledNanos = now;
      if (!digests.equals(before)) {
        changedNanos = now;
      }
    }
    return now - changedNanos < ACTIVITY_WINDOW.toNanos();
  }
}
