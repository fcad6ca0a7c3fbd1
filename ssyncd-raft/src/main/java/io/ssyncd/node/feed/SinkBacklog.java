package io.ssyncd.node.feed;

import io.ssyncd.node.Readiness;
import io.ssyncd.session.Feed;
import java.time.Duration;
import java.util.Arrays;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Estimates how many replicated records a sink lacks, and how long writing them would take. It
 * counts changes instead of comparing tables, so its cost does not depend on the table's size.
 * Thread-safe; times are those of {@link System#nanoTime}.
 */
final class SinkBacklog {

  /**
   * The assumed time to write one record until it has been measured; see
   * docs/internals/benchmark.md.
   */
  private static final long PROXY_RECORD_NANOS = 200_000;

  private static final long KERNEL_RECORD_NANOS = 20_000;

  /**
   * A write of fewer records is dominated by fixed costs, so it may only lower the per-record
   * estimate.
   */
  private static final long SAMPLE_RECORDS = 500;

  /** The estimate is the median of this many samples, so one stalled write does not change it. */
  private static final int SAMPLES = 5;

  /**
   * A backlog that needs more than this multiple of the allowed failover delay is reported
   * immediately.
   */
  private static final int OBVIOUS_FACTOR = 2;

  /**
   * How long a backlog must slightly exceed the allowed failover delay before it is reported, so
   * that one slow write raises no alarm.
   */
  private static final Duration GRACE_PERIOD = Duration.ofSeconds(2);

  private final long[] samples = new long[SAMPLES];
  private int nextSample;
  private long recordNanos;

  /**
   * The number of record changes since replication started, and how many of them have been written
   * locally.
   */
  private long changes;

  private long written;

  /**
   * How often Pound or the kernel lost its records, and how many of those losses have been
   * repaired.
   */
  private long losses = 1;

  private long refills;

  private @Nullable Write running;

  /**
   * The time at which the running write had sent all records and began to verify them; null before
   * that.
   */
  private @Nullable Long writtenNanos;

  private @Nullable Long excessSinceNanos;

  /**
   * The counters at the start of a write. A successful write covers all changes and losses up to
   * these values.
   */
  record Write(long changes, long losses, long startNanos) {}

  SinkBacklog(Feed feed) {
    recordNanos = feed.kind().isProxy() ? PROXY_RECORD_NANOS : KERNEL_RECORD_NANOS;
    Arrays.fill(samples, recordNanos);
  }

  /** Counts records that the log added or changed. */
  synchronized void addChanges(long records) {
    changes += records;
  }

  /** Records that a snapshot replaced the table, so any record may have changed. */
  synchronized void onTableReplaced() {
    changes += Integer.MAX_VALUE;
  }

  /** Records that the sink was emptied, or that a new process took its place. */
  synchronized void onContentsLost() {
    losses++;
  }

  /** Records that all changes so far came from this host, so the sink has them. */
  synchronized void markUpToDate() {
    written = changes;
  }

  synchronized Write onWriteStarted(long nowNanos) {
    Write write = new Write(changes, losses, nowNanos);
    running = write;
    writtenNanos = null;
    return write;
  }

  /** Records a write that brought the whole sink up to date by writing this many records. */
  synchronized void onWriteSucceeded(Write write, long records, long nowNanos) {
    written = Math.max(written, write.changes());
    refills = Math.max(refills, write.losses());
    if (records > 0) {
      // Exclude the verification time, because a failover does not wait for verification.
      long endNanos = writtenNanos == null ? nowNanos : writtenNanos;
      addSample(records, (endNanos - write.startNanos()) / records);
    }
  }

  /** Updates the estimated write time per record. A large write counts as several samples. */
  private void addSample(long records, long nanosPerRecord) {
    long weight = Math.max(records / SAMPLE_RECORDS, nanosPerRecord < recordNanos ? 1 : 0);
    for (int i = 0; i < Math.min(weight, SAMPLES); i++) {
      samples[nextSample] = nanosPerRecord;
      nextSample = (nextSample + 1) % SAMPLES;
    }
    long[] sorted = samples.clone();
    Arrays.sort(sorted);
    recordNanos = sorted[SAMPLES / 2];
  }

  /** Records the end of the running write, whatever its result. */
  synchronized void onWriteEnded() {
    running = null;
  }

  synchronized boolean isWriting() {
    return running != null;
  }

  /** Returns whether a write should start now, so that the member stays ready while it runs. */
  synchronized boolean isGrowingLarge() {
    return changes - written > Readiness.MAX_DELAY.toNanos() / 5 / Math.max(1, recordNanos);
  }

  /** Returns the estimated time to write this many records. */
  synchronized Duration estimateWriteTime(long records) {
    return Duration.ofNanos(records * recordNanos);
  }

  /**
   * Returns whether the backlog would delay a takeover.
   *
   * @param total the number of replicated records that belong in the sink
   * @param left the records that the running write has yet to send, if the sink reports that
   */
  synchronized Readiness readiness(long total, OptionalLong left, long nowNanos) {
    boolean refilling = refills < losses;
    Write write = running;
    if (write != null
        && writtenNanos == null
        && left.orElse(1) == 0
        && nowNanos - write.startNanos() > 0) {
      writtenNanos = nowNanos;
    }
    long records =
        Math.min(
            total,
            write != null && left.isPresent()
                ? left.getAsLong() + changes - write.changes()
                : refilling ? total : changes - written);
    Duration estimate = estimateWriteTime(records);
    if (refilling && total > 0) {
      return Readiness.catchingUp("the initial standby sync is in progress", records, estimate);
    }
    if (estimate.compareTo(Readiness.MAX_DELAY) <= 0) {
      excessSinceNanos = null;
      return Readiness.READY;
    }
    long since = excessSinceNanos == null ? nowNanos : excessSinceNanos;
    if (estimate.compareTo(Readiness.MAX_DELAY.multipliedBy(OBVIOUS_FACTOR)) > 0) {
      since = nowNanos - GRACE_PERIOD.toNanos();
    }
    excessSinceNanos = since;
    return nowNanos - since >= GRACE_PERIOD.toNanos()
        ? Readiness.catchingUp(
            "the standby sync has not yet written all replicated records to Pound or the kernel",
            records,
            estimate)
        : Readiness.READY;
  }
}
