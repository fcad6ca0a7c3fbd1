package io.ssyncd.files.cluster;

import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Detects whether any replicated record has changed within the last second. It compares digests,
 * because the log index also advances for entries that contain no records. Thread-safe, and cheap
 * to call often.
 */
final class Traffic implements BooleanSupplier {
  private static final Duration LOOK = Duration.ofMillis(100);
  private static final Duration LATELY = Duration.ofSeconds(1);

  private final TableView table;
  private final LongSupplier nanos;
  private List<String> digests = List.of();
  private long lookedNanos;
  private long changedNanos;

  Traffic(TableView table, LongSupplier nanos) {
    this.table = table;
    this.nanos = nanos;
    this.changedNanos = nanos.getAsLong() - LATELY.toNanos();
    this.lookedNanos = changedNanos;
  }

  @Override
  public synchronized boolean getAsBoolean() {
    long now = nanos.getAsLong();
    if (now - lookedNanos >= LOOK.toNanos()) {
      List<String> before = digests;
      digests = table.counts().keySet().stream().map(table::digest).toList();
      lookedNanos = now;
      if (!digests.equals(before)) {
        changedNanos = now;
      }
    }
    return now - changedNanos < LATELY.toNanos();
  }
}
