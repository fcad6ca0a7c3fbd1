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
final class Backlog {

  /**
   * The cost of a record until one has been measured. Pound's is in docs/internals/benchmark.md.
   */
  private static final long PROXY_RECORD_NANOS = 200_000;

  private static final long KERNEL_RECORD_NANOS = 20_000;

  /** The duration of a smaller write is mostly fixed cost, so it can only lower the estimate. */
  private static final long SAMPLE_RECORDS = 500;

  /** The estimate is the median of this many samples, so one stalled write does not change it. */
  private static final int SAMPLES = 5;

  /** A backlog of more than this many times the allowed delay is reported at once. */
  private static final int OBVIOUS_FACTOR = 2;

  /** A smaller excess must last this long, because one slow write is not worth an alarm. */
  private static final Duration GRACE_PERIOD = Duration.ofSeconds(2);

  private final long[] samples = new long[SAMPLES];
  private int nextSample;
  private long recordNanos;

  /** The changes since the feed was opened, and how many of them are known to be in the sink. */
  private long changes;

  private long written;

  /** How often the sink lost its contents, and for how many of those it has been refilled. */
  private long losses = 1;

  private long refills;

  private @Nullable Write running;

  /** When the running write was first seen to have written all records; it then verifies them. */
  private @Nullable Long writtenNanos;

  private @Nullable Long excessSinceNanos;

  /** The state at the start of a write, which is what a successful write brings the sink to. */
  record Write(long changes, long losses, long startNanos) {}

  Backlog(Feed feed) {
    recordNanos = feed.kind().isProxy() ? PROXY_RECORD_NANOS : KERNEL_RECORD_NANOS;
    Arrays.fill(samples, recordNanos);
  }

  /** Counts records that the log added or changed. */
  synchronized void changed(long records) {
    changes += records;
  }

  /** Records that a snapshot replaced the table, so any record may have changed. */
  synchronized void tableReplaced() {
    changes += Integer.MAX_VALUE;
  }

  /** Records that the sink was emptied, or that a new process took its place. */
  synchronized void lostContents() {
    losses++;
  }

  /** Records that all changes so far came from this host, so the sink has them. */
  synchronized void upToDate() {
    written = changes;
  }

  synchronized Write started(long nowNanos) {
    Write write = new Write(changes, losses, nowNanos);
    running = write;
    writtenNanos = null;
    return write;
  }

  /** Records a write that brought the whole sink up to date by writing this many records. */
  synchronized void succeeded(Write write, long records, long nowNanos) {
    written = Math.max(written, write.changes());
    refills = Math.max(refills, write.losses());
    if (records > 0) {
      // A takeover does not wait for the verification.
      long endNanos = writtenNanos == null ? nowNanos : writtenNanos;
      sample(records, (endNanos - write.startNanos()) / records);
    }
  }

  /** A large write counts as several samples. */
  private void sample(long records, long nanosPerRecord) {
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
  synchronized void ended() {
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
  synchronized Duration timeFor(long records) {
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
    Duration estimate = timeFor(records);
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
