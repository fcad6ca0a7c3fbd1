package io.ssyncd.source.polled;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * Schedules the scans of kernel tables and maps. A table is normally scanned at the configured
 * interval. It is scanned four times as often while it changes, and less often if scans are
 * expensive. The share of time spent scanning is limited, because a scan repeatedly takes a kernel
 * lock that covers all tables.
 *
 * <p>This class reads no clock; the caller passes the current time. Not thread-safe.
 */
public final class PollSchedule {
  /** The maximum share of one CPU for the scheduled scans of all tables. */
  static final double MAX_SHARE = 0.06;

  /**
   * The additional share of one CPU for early scans, which run when an event suggests that a table
   * has changed; see {@link #hint}. Scheduled and early scans together use at most 8 % of one CPU.
   */
  static final double HINT_SHARE = 0.02;

  /** After this many scans without a change, a table returns to the normal scan interval. */
  static final int QUIET_SCANS = 10;

  /**
   * A table counts as cheap if one scan takes at most this much CPU time, which corresponds to
   * about 10,000 entries on current kernels. Only cheap tables are scanned early when an event
   * suggests a change. Their scans do not wait for the scans of expensive tables.
   */
  static final long CHEAP_NANOS = 5_000_000;

  /**
   * The number of recent scans from which a table's scan cost is estimated. The lowest CPU time
   * among them is used, which filters out cold starts and interrupts.
   */
  public static final int LOOKS_WEIGHED = 4;

  /**
   * A table's first few scans measure its scan cost, and run at most this far apart. The exception
   * is an expensive table, which gets a longer interval to keep its scans within {@link
   * #WARM_UP_SHARE} of one CPU.
   */
  static final long WARM_UP_NANOS = 1_000_000_000;

  /**
   * The maximum share of one CPU for scanning an expensive table while its cost is still being
   * measured.
   */
  static final double WARM_UP_SHARE = 0.2;

  /**
   * The shortest sleep between scans. Scans that are due within this time of each other run
   * together. That saves CPU time, because the CPU caches are cold after each sleep.
   */
  public static final long SHORTEST_NANOS = 10_000_000;

  private static final long LONGEST_SLACK_NANOS = 50_000_000;
  private static final int ACTIVE_SPEEDUP = 4;
  private static final long BUSY_NANOS = 50_000_000;

  private final long intervalNanos;
  private final double maxShare;
  private final Map<String, TableScanState> tables = new HashMap<>();

  public PollSchedule(Duration interval) {
    this(interval, MAX_SHARE);
  }

  /**
   * Creates a schedule that has no tables yet.
   *
   * @param maxShare the fraction of one CPU that the scans of all tables may use together; a single
   *     table may use half as much
   */
  public PollSchedule(Duration interval, double maxShare) {
    this.intervalNanos = interval.toNanos();
    this.maxShare = maxShare;
  }

  /**
   * Returns when the table's next scan is due, in nanoseconds of the caller's clock. An unknown
   * table is due immediately.
   */
  public long due(String table, long now) {
    TableScanState timing = tables.get(table);
    return timing == null ? now : timing.due;
  }

  /**
   * Returns how many nanoseconds the poller should sleep before the next scan of any of the named
   * tables.
   *
   * <p>A scan may be postponed by up to an eighth of its interval, so that several scans share one
   * wake-up. This does not apply to an early scan requested by {@link #hint}.
   *
   * @param now the current time, in nanoseconds of the caller's clock
   * @param maxNanos the upper limit for the result
   */
  public long idle(Set<String> names, long now, long maxNanos) {
    long idle = maxNanos;
    for (String name : names) {
      TableScanState timing = tables.get(name);
      long slack =
          timing == null || timing.hinted ? SHORTEST_NANOS : maxScanBatchingDelayNanos(timing);
      idle = Math.min(idle, Math.max(slack, due(name, now) - now));
    }
    return idle;
  }

  private long maxScanBatchingDelayNanos(TableScanState tableState) {
    long eighth = (long) desiredScanIntervalNanos(tableState) / 8;
    return Math.max(SHORTEST_NANOS, Math.min(LONGEST_SLACK_NANOS, eighth));
  }

  /**
   * Records a completed scan, with its CPU cost and whether it found changes, and schedules the
   * next scan.
   *
   * @param now the current time, in nanoseconds of the caller's clock
   */
  public void read(String table, long now, long costNanos, boolean changed) {
    TableScanState timing = tables.computeIfAbsent(table, name -> new TableScanState());
    if (timing.scans == 0) {
      timing.nextHintAllowedNanos = now;
    }
    timing.recordScanCost(costNanos);
    timing.lastScanNanos = now;
    if (timing.hinted) {
      timing.hinted = false;
      timing.nextHintAllowedNanos = now + minEventTriggeredScanIntervalNanos();
    }
    timing.unchangedScans = changed ? 0 : Math.min(QUIET_SCANS, timing.unchangedScans + 1);
    timing.due = now + scanIntervalNanos(timing);
  }

  /**
   * Schedules a retry after the configured interval for a table that could not be read.
   *
   * @param now the current time, in nanoseconds of the caller's clock
   */
  public void skip(String table, long now) {
    tables.computeIfAbsent(table, name -> new TableScanState()).due = now + intervalNanos;
  }

  /**
   * Schedules another scan attempt within 50 ms, because the table is currently being written.
   *
   * @param now the current time, in nanoseconds of the caller's clock
   */
  public void busy(String table, long now) {
    tables.computeIfAbsent(table, name -> new TableScanState()).due =
        now + Math.min(intervalNanos, BUSY_NANOS);
  }

  /**
   * Requests early scans, because an event suggests that some table has changed. Each table that is
   * cheap to scan ({@link #isCheap}) becomes due as soon as 10 ms have passed since its last scan.
   * Early scans have a CPU budget that is separate from that of scheduled scans. That budget can
   * delay repeated requests, but never the first request after an idle period.
   *
   * @param now the current time, in nanoseconds of the caller's clock
   */
  public void hint(long now) {
    for (Map.Entry<String, TableScanState> each : tables.entrySet()) {
      TableScanState timing = each.getValue();
      if (isCheap(each.getKey())) {
        long earliest =
            laterOf(
                now, laterOf(timing.lastScanNanos + SHORTEST_NANOS, timing.nextHintAllowedNanos));
        if (earliest - timing.due < 0) {
          timing.due = earliest;
          timing.hinted = true;
        }
      }
    }
  }

  /** Returns whether the table's measured scan cost is at most 5 ms of CPU time. */
  public boolean isCheap(String table) {
    TableScanState timing = tables.get(table);
    return timing != null && timing.scans > 0 && timing.scanCostNanos() <= CHEAP_NANOS;
  }

  /**
   * Returns the minimum interval between early scans, which run ahead of schedule when an event
   * suggests that a table has changed. At this interval, early scans use at most {@link
   * #HINT_SHARE} of one CPU.
   */
  private long minEventTriggeredScanIntervalNanos() {
    double all = 0;
    for (TableScanState each : tables.values()) {
      all += each.scanCostNanos() <= CHEAP_NANOS ? each.scanCostNanos() : 0;
    }
    return (long) (all / HINT_SHARE);
  }

  private static long laterOf(long one, long other) {
    return one - other > 0 ? one : other;
  }

  /** Forgets all tables except the named ones. */
  public void retain(Set<String> names) {
    tables.keySet().retainAll(names);
  }

  /** Returns the current interval between scans of the table, or 0 for an unknown table. */
  public long pauseNanos(String table) {
    TableScanState timing = tables.get(table);
    return timing == null ? 0 : scanIntervalNanos(timing);
  }

  /** Returns the scan cost and scan interval of the most expensive table. */
  public Pace pace() {
    TableScanState slowest = null;
    for (TableScanState each : tables.values()) {
      slowest = slowest == null || each.scanCostNanos() > slowest.scanCostNanos() ? each : slowest;
    }
    return slowest == null
        ? Pace.NONE
        : new Pace((long) slowest.scanCostNanos(), scanIntervalNanos(slowest));
  }

  /**
   * The scan timing of the most expensive table.
   *
   * @param costNanos the CPU time of one scan
   * @param pauseNanos the interval between scans
   */
  public record Pace(long costNanos, long pauseNanos) {
    /** The value used when no table has been scanned. */
    public static final Pace NONE = new Pace(0, 0);
  }

  /**
   * Returns a table's scan interval. The interval is lengthened if the table's scans would use more
   * than half of the CPU budget, or if the scans of all tables together would exceed the budget.
   */
  private long scanIntervalNanos(TableScanState tableState) {
    double share = 0;
    for (TableScanState each : tables.values()) {
      share += each.scanCostNanos() / desiredScanIntervalNanos(each);
    }
    long pause = (long) (desiredScanIntervalNanos(tableState) * Math.max(1, share / maxShare));
    long warmUp = Math.max(WARM_UP_NANOS, (long) (tableState.scanCostNanos() / WARM_UP_SHARE));
    return tableState.scans < LOOKS_WEIGHED ? Math.min(pause, warmUp) : pause;
  }

  private double desiredScanIntervalNanos(TableScanState tableState) {
    long wanted =
        tableState.unchangedScans < QUIET_SCANS
            ? Math.max(SHORTEST_NANOS, intervalNanos / ACTIVE_SPEEDUP)
            : intervalNanos;
    return Math.max(wanted, tableState.scanCostNanos() / (maxShare / 2));
  }

  private static final class TableScanState {
    private final long[] costs = new long[LOOKS_WEIGHED];
    private long cost;
    int scans;
    long lastScanNanos;
    long due;
    int unchangedScans;

    /**
     * Whether the next scan was brought forward because an event suggested that the table has
     * changed.
     */
    boolean hinted;

    /**
     * The earliest time for this table's next early scan. An early scan runs ahead of schedule when
     * an event suggests that the table has changed.
     */
    long nextHintAllowedNanos;

    void recordScanCost(long nanos) {
      costs[scans % LOOKS_WEIGHED] = nanos;
      scans = scans == 2 * LOOKS_WEIGHED ? LOOKS_WEIGHED + 1 : scans + 1;
      cost = Long.MAX_VALUE;
      for (int i = 0; i < Math.min(scans, LOOKS_WEIGHED); i++) {
        cost = Math.min(cost, costs[i]);
      }
    }

    double scanCostNanos() {
      return cost;
    }
  }
}
