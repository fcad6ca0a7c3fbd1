package io.ssyncd.node.feed;

import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Feed;
import java.time.Duration;
import java.util.Arrays;
import java.util.OptionalLong;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Estimates how many replicated records have not yet been written to a local proxy or kernel table,
 * and how long writing them would take. The estimate counts changes instead of comparing tables, so
 * its cost does not depend on the table's size. Thread-safe; times come from {@link
 * MemberRuntime#nanoTime}.
 */
final class UnwrittenRecordEstimator {

  /**
   * The estimated time to write one session to Pound, used until a real write has been timed. See
   * docs/internals/benchmark.md.
   */
  private static final long PROXY_RECORD_NANOS = 200_000;

  private static final long KERNEL_RECORD_NANOS = 20_000;

  /**
   * The write time per record is estimated from samples, and a write contributes one sample for
   * every this many records. A smaller write is dominated by fixed costs, so it contributes a
   * sample only if it was faster per record than the current estimate.
   */
  private static final long SAMPLE_RECORDS = 500;

  /**
   * The estimated write time per record is the median of this many samples, so that one stalled
   * write does not change the estimate.
   */
  private static final int SAMPLES = 5;

  /**
   * If writing the pending records would take longer than {@link Readiness#MAX_DELAY} times this
   * factor, the member reports "catching up" immediately. A smaller excess over {@code MAX_DELAY}
   * is reported only after {@link #GRACE_PERIOD}.
   */
  private static final int IMMEDIATE_REPORT_FACTOR = 2;

  /**
   * How long the estimated time to write the backlog must stay above {@link Readiness#MAX_DELAY}
   * before this member's failover readiness is lowered. The delay keeps one slow write from raising
   * an alarm. It does not apply to a much larger backlog; see {@link #IMMEDIATE_REPORT_FACTOR}.
   */
  private static final Duration GRACE_PERIOD = Duration.ofSeconds(2);

  private final long[] samples = new long[SAMPLES];
  private final ReloadGrace reloadGrace;
  private int nextSample;
  private long recordNanos;

  /**
   * The total number of changes to the replicated records since replication started, including
   * changes that are already written to the local proxy or kernel.
   */
  private long changes;

  private long written;

  /**
   * How many times the proxy or the kernel has lost all its records, for example in a restart. The
   * daemon's start counts as one loss, because all records must be written then too.
   */
  private long losses = 1;

  private long refills;

  /**
   * Whether the proxy was empty at the last check. A write that began before a reload can fill the
   * new process, and then no loss is counted.
   */
  private boolean proxyEmpty;

  private @Nullable BacklogAtWriteStart running;

  /**
   * The time at which the running write had sent all records and began to verify them; null before
   * that.
   */
  private @Nullable Long writtenNanos;

  private final GracePeriod excess = new GracePeriod(GRACE_PERIOD);

  /**
   * The counter values at the start of a write to the proxy or the kernel. If the write succeeds,
   * everything up to these values counts as written. Changes that arrive during the write stay
   * pending.
   *
   * @param recordChangeCount the number of changes to the replicated records so far
   * @param contentLossCount how many times the proxy or the kernel has lost all its records so far,
   *     for example in a restart
   */
  record BacklogAtWriteStart(long recordChangeCount, long contentLossCount, long startNanos) {}

  UnwrittenRecordEstimator(Feed feed) {
    recordNanos = feed.kind().isProxy() ? PROXY_RECORD_NANOS : KERNEL_RECORD_NANOS;
    Arrays.fill(samples, recordNanos);
    reloadGrace = new ReloadGrace(feed);
  }

  /**
   * Increases the backlog by the number of records that applied log entries have added or changed.
   */
  synchronized void addChangedRecordCount(long recordCount) {
    changes += recordCount;
  }

  /** Records that a snapshot replaced the replicated state, so any record may have changed. */
  synchronized void onReplicatedStateReplacedBySnapshot() {
    changes += Integer.MAX_VALUE;
  }

  /**
   * Records that the kernel tables were emptied or the proxy was restarted, so all records must be
   * written again.
   */
  synchronized void markAllRecordsUnwritten() {
    losses++;
  }

  /**
   * Calls {@link #markAllRecordsUnwritten} if the proxy is empty and no write is running, and
   * returns whether it did. The check is atomic, because no further write would follow a late mark.
   */
  synchronized boolean markAllRecordsUnwrittenIfIdle(BooleanSupplier isProxyEmpty) {
    proxyEmpty = isProxyEmpty.getAsBoolean();
    boolean empty = running == null && proxyEmpty;
    if (empty) {
      markAllRecordsUnwritten();
    }
    return empty;
  }

  /**
   * Marks all changes so far as written. The leader calls it without a write, because its changes
   * come from its own proxy or kernel and are therefore already there.
   */
  synchronized void markUpToDate() {
    written = changes;
  }

  synchronized BacklogAtWriteStart onWriteStarted(long nowNanos) {
    BacklogAtWriteStart write = new BacklogAtWriteStart(changes, losses, nowNanos);
    running = write;
    writtenNanos = null;
    return write;
  }

  /**
   * Records a successful write that brought the proxy or kernel fully up to date.
   *
   * @param records the number of records that were written
   */
  synchronized void onWriteSucceeded(BacklogAtWriteStart write, long records, long nowNanos) {
    written = Math.max(written, write.recordChangeCount());
    refills = Math.max(refills, write.contentLossCount());
    if (refills == losses) {
      reloadGrace.onProblemEnded();
    }
    if (records > 0) {
      // Exclude the time spent reading the records back for verification, because a failover does
      // not wait for that step.
      long endNanos = writtenNanos == null ? nowNanos : writtenNanos;
      updateWriteTimeEstimate(records, (endNanos - write.startNanos()) / records);
    }
  }

  /**
   * Updates the estimated write time per record, which is the median of the recent samples. A write
   * yields one sample for every {@link #SAMPLE_RECORDS} records, so large writes have more weight.
   */
  private void updateWriteTimeEstimate(long records, long nanosPerRecord) {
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

  /** Returns whether no write of all records has followed their last loss, and none is running. */
  synchronized boolean awaitsRefill() {
    return refills < losses && running == null;
  }

  synchronized boolean isWriting() {
    return running != null;
  }

  /**
   * Returns whether to write the pending changes to the proxy or kernel ahead of schedule. A large
   * backlog would delay a failover, because a new leader must write it first.
   */
  synchronized boolean shouldWriteBacklogEarly() {
    return changes - written > Readiness.MAX_DELAY.toNanos() / 5 / Math.max(1, recordNanos);
  }

  synchronized Duration estimateWriteTime(long records) {
    return Duration.ofNanos(records * recordNanos);
  }

  /**
   * Returns how ready this host is for a failover, given the records that are not yet written to
   * its proxy or kernel.
   *
   * @param totalRecords the number of replicated records that belong in that proxy or kernel
   * @param unsentRecords the number of records that the running write has yet to send; empty if
   *     unknown
   * @param wasReady whether the previous evaluation found no problem of any kind. Only then can a
   *     {@link ReloadGrace} hide a refill, so a member never becomes ready during one.
   */
  synchronized Readiness readiness(
      long totalRecords, OptionalLong unsentRecords, boolean wasReady, long nowNanos) {
    boolean refilling = refills < losses;
    BacklogAtWriteStart write = running;
    if (write != null
        && writtenNanos == null
        && unsentRecords.orElse(1) == 0
        && nowNanos - write.startNanos() > 0) {
      writtenNanos = nowNanos;
    }
    if (!refilling && !proxyEmpty) {
      reloadGrace.onProblemEnded();
    } else if (reloadGrace.excusesProblem(nowNanos) && wasReady) {
      return Readiness.READY;
    }
    long records =
        Math.min(
            totalRecords,
            write != null && unsentRecords.isPresent()
                ? unsentRecords.getAsLong() + changes - write.recordChangeCount()
                : refilling ? totalRecords : changes - written);
    Duration estimate = estimateWriteTime(records);
    if (refilling && totalRecords > 0) {
      return Readiness.catchingUp("the initial standby sync is in progress", records, estimate);
    }
    if (estimate.compareTo(Readiness.MAX_DELAY) <= 0) {
      excess.reset();
      return Readiness.READY;
    }
    if (estimate.compareTo(Readiness.MAX_DELAY.multipliedBy(IMMEDIATE_REPORT_FACTOR)) > 0) {
      excess.expire(nowNanos);
    }
    return excess.update(/* holds= */ true, nowNanos)
        ? Readiness.catchingUp(
            "the standby sync has not yet written all replicated records", records, estimate)
        : Readiness.READY;
  }
}
