package io.ssyncd.log.atomix.base;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Measures this member's disk flushes, and collects the flush times that the other members report.
 * A running flush counts too, so that a disk that turns slow is noticed before its first slow flush
 * ends. Thread-safe, and never waits for the disk.
 */
public final class FlushMonitor {
  /** How long a flush is remembered. An idle member flushes every two to four seconds. */
  public static final Duration WINDOW = Duration.ofSeconds(15);

  private static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(200);
  private static final long HUNG_NANOS = SlowDiskTimers.HUNG_FLUSH.toNanos();
  private static final int MIN_SLOW_FLUSHES = 3;
  private static final long BUCKET_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final LongSupplier nanoTime;
  private final Deque<Bucket> buckets = new ArrayDeque<>();
  private final List<RunningFlush> running = new ArrayList<>();
  private final Map<String, PeerReport> peers = new HashMap<>();

  /** Work that spends its time waiting for the disk. */
  @FunctionalInterface
  public interface DiskOperation<E extends Exception> {
    void run() throws E;
  }

  /** The flushes that ended within one second. */
  private static final class Bucket {
    final long startNanos;
    int flushes;
    int slowFlushes;
    long slowNanos;
    long longestNanos;
    long secondLongestNanos;

    Bucket(long startNanos) {
      this.startNanos = startNanos;
    }
  }

  /** Compared by identity, which is cheaper than a record's generated methods. */
  private static final class RunningFlush {
    final long startNanos;
    final int flushes;

    RunningFlush(long startNanos, int flushes) {
      this.startNanos = startNanos;
      this.flushes = flushes;
    }

    long nanosPerFlush(long now) {
      return (now - startNanos) / flushes;
    }
  }

  private record PeerReport(long flushNanos, long receivedNanos) {}

  public FlushMonitor(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  /** Runs an operation that flushes the given number of times, and records it as one sample. */
  public <E extends Exception> void measure(int flushes, DiskOperation<E> operation) throws E {
    RunningFlush flush = new RunningFlush(nanoTime.getAsLong(), flushes);
    synchronized (this) {
      running.add(flush);
    }
    try {
      operation.run();
    } finally {
      finish(flush);
    }
  }

  private synchronized void finish(RunningFlush flush) {
    running.remove(flush);
    long now = forgetOldMeasurements();
    if (buckets.isEmpty() || now - buckets.getLast().startNanos >= BUCKET_NANOS) {
      buckets.add(new Bucket(now));
    }
    Bucket bucket = buckets.getLast();
    long nanos = flush.nanosPerFlush(now);
    bucket.flushes++;
    bucket.secondLongestNanos =
        Math.max(bucket.secondLongestNanos, Math.min(bucket.longestNanos, nanos));
    bucket.longestNanos = Math.max(bucket.longestNanos, nanos);
    if (nanos >= SLOW_NANOS) {
      bucket.slowFlushes++;
      bucket.slowNanos += nanos;
    }
  }

  /** Returns the current time. */
  private long forgetOldMeasurements() {
    long now = nanoTime.getAsLong();
    while (!buckets.isEmpty() && now - buckets.getFirst().startNanos > WINDOW.toNanos()) {
      buckets.removeFirst();
    }
    return now;
  }

  /**
   * Records a member's {@link SlowDiskTimers#ownFlush}. It counts while that member's probes do.
   */
  public synchronized void recordPeerFlush(String member, Duration flush) {
    peers.put(member, new PeerReport(flush.toNanos(), nanoTime.getAsLong()));
  }

  /** Returns the longest flush that is running or has ended within the {@link #WINDOW}. */
  public synchronized Duration longestFlush() {
    long longest = longestRunningNanos(forgetOldMeasurements());
    for (Bucket bucket : buckets) {
      longest = Math.max(longest, bucket.longestNanos);
    }
    return Duration.ofNanos(longest);
  }

  private long longestRunningNanos(long now) {
    long longest = 0;
    for (RunningFlush flush : running) {
      longest = Math.max(longest, flush.nanosPerFlush(now));
    }
    return longest;
  }

  public synchronized boolean isHung() {
    return longestRunningNanos(nanoTime.getAsLong()) > HUNG_NANOS;
  }

  /**
   * Returns whether the disk is slow for more than a moment. Several slow flushes must make up half
   * of the flushes in the window, or a third of its time.
   */
  public synchronized boolean isSlow() {
    long unused = forgetOldMeasurements();
    long flushes = 0;
    long slowFlushes = 0;
    long slowNanos = 0;
    for (Bucket bucket : buckets) {
      flushes += bucket.flushes;
      slowFlushes += bucket.slowFlushes;
      slowNanos += bucket.slowNanos;
    }
    return slowFlushes >= MIN_SLOW_FLUSHES
        && (2 * slowFlushes >= flushes || 3 * slowNanos >= WINDOW.toNanos());
  }

  public synchronized SlowDiskTimers timers() {
    long now = forgetOldMeasurements();
    long running = longestRunningNanos(now);
    long own = running > HUNG_NANOS ? 0 : Math.max(running, secondLongestFinishedNanos());
    long peer = 0;
    for (Iterator<PeerReport> reports = peers.values().iterator(); reports.hasNext(); ) {
      PeerReport report = reports.next();
      if (now - report.receivedNanos() > OneWayReachabilityTracker.RECENT_NANOS) {
        reports.remove();
      } else {
        peer = Math.max(peer, report.flushNanos());
      }
    }
    return new SlowDiskTimers(Duration.ofNanos(own), Duration.ofNanos(peer));
  }

  /** One slow flush that has ended predicts no other, so it must not delay an election. */
  private long secondLongestFinishedNanos() {
    long longest = 0;
    long second = 0;
    for (Bucket bucket : buckets) {
      second = Math.max(second, bucket.secondLongestNanos);
      second = Math.max(second, Math.min(longest, bucket.longestNanos));
      longest = Math.max(longest, bucket.longestNanos);
    }
    return second;
  }
}
