package io.ssyncd.embed.internal;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The rules for the end of a lease that is not renewed. They compare only durations of monotonic
 * clocks. Not thread-safe.
 *
 * <p>A holder counts from when it sent a batch, and stops trusting the lease a margin before the
 * time to live. Every member counts from when it applied that batch, which is later, and the leader
 * proposes the expiry only after the whole time to live. Whichever member leads by then, the holder
 * has therefore given up first. Followers count too, so that repeated elections cannot keep a dead
 * holder's lease alive.
 *
 * <p>The leader also commits checkpoints of each holder's silence, and a restarted member continues
 * from the last one. A checkpoint was measured before any member applies it, so no time counts
 * twice. Time in which no member runs does not count at all.
 */
public final class LeaseTimers {
  /** Covers the timer's resolution and the delivery of the signal. */
  private static final long FIXED_MARGIN_MS = 100;

  private static final long MIN_CHECKPOINT_INTERVAL_MS = 500;
  private static final long MAX_CHECKPOINT_INTERVAL_MS = 60_000;

  /** A batch of a holder, and a time on this member's clock by which it had been applied. */
  private record Observation(long sequence, long atNanos) {}

  private Map<Long, Observation> observations = Map.of();
  private @Nullable Long startedNanos;

  /** Returns how long before the earliest expiry a holder gives up. It includes 10% clock drift. */
  public static long marginNanos(long ttlMs) {
    return TimeUnit.MILLISECONDS.toNanos(ttlMs / 10 + FIXED_MARGIN_MS);
  }

  /** Returns how long a holder may trust a lease after it sent a batch that was then applied. */
  public static long validityNanos(long ttlMs) {
    return TimeUnit.MILLISECONDS.toNanos(ttlMs) - marginNanos(ttlMs);
  }

  /** Returns the age of its last confirmed batch at which a holder sends another. */
  public static long renewalNanos(long ttlMs) {
    return TimeUnit.MILLISECONDS.toNanos(ttlMs) / 5;
  }

  /**
   * Returns a command for each holder that has been silent for the time to live of a lease, or
   * whose silence is due for a checkpoint.
   *
   * @param nowNanos must be read after {@code holders}, or a timer could start before its batch
   */
  public List<LeaseCommand.Expire> findOverdue(List<LeaseTable.Holder> holders, long nowNanos) {
    if (startedNanos == null) {
      startedNanos = nowNanos;
    }
    long uptimeMs = TimeUnit.NANOSECONDS.toMillis(nowNanos - startedNanos);
    Map<Long, Observation> current = new HashMap<>();
    List<LeaseCommand.Expire> overdue = new ArrayList<>();
    for (LeaseTable.Holder holder : holders) {
      Observation last = observations.get(holder.writer());
      long recordedNanos = nowNanos - TimeUnit.MILLISECONDS.toNanos(holder.silentMs());
      if (last == null
          || last.sequence() != holder.sequence()
          || recordedNanos - last.atNanos() < 0) {
        last = new Observation(holder.sequence(), recordedNanos);
      }
      current.put(holder.writer(), last);
      long silentMs = TimeUnit.NANOSECONDS.toMillis(nowNanos - last.atNanos());
      if (silentMs >= holder.shortestTtlMs()
          || silentMs - holder.silentMs()
              >= checkpointIntervalMs(holder.shortestTtlMs(), uptimeMs)) {
        overdue.add(new LeaseCommand.Expire(holder.writer(), holder.sequence(), silentMs));
      }
    }
    observations = current;
    return overdue;
  }

  /**
   * A quarter of the time to live exceeds the renewal interval, so a live holder rarely causes a
   * checkpoint. The uptime shortens the interval, or frequent restarts could prevent every
   * checkpoint.
   */
  private static long checkpointIntervalMs(long ttlMs, long uptimeMs) {
    long intervalMs = Math.min(Math.min(ttlMs, uptimeMs) / 4, MAX_CHECKPOINT_INTERVAL_MS);
    return Math.max(MIN_CHECKPOINT_INTERVAL_MS, intervalMs);
  }
}
