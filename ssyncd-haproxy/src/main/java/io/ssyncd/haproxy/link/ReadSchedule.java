package io.ssyncd.haproxy.link;

import java.util.concurrent.TimeUnit;

/**
 * Decides when the next periodic check is due, and whether a reload's transfer has stalled. Has no
 * clock and does no I/O. Guarded by the connection's lock.
 */
final class ReadSchedule {
  private static final long MIN_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(2);

  /** Lengthens the interval with the tables, so that reads take about 1% of the time. */
  private static final long INTERVAL_NANOS_PER_ENTRY = 250_000;

  private static final int EARLY_READ_DIVISOR = 10;

  /** HAProxy holds back new entries during a read, and active-active clients notice that. */
  private static final int ACTIVE_ACTIVE_READ_FACTOR = 10;

  private static final long RELOAD_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  /**
   * After a reload, writes wait while the old process transfers its entries, which may be newer. If
   * none arrives for this long, the transfer has probably failed; HAProxy itself would wait 5 s.
   */
  private static final long RELOAD_STALL_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  /** Only a read shows the end of a stalled transfer. These reads take about 20% of the time. */
  private static final long STALL_POLL_NANOS_PER_ENTRY = 10_000;

  long entriesInPass;
  long liveUpdatesSinceRead;
  private final PeerSession session;
  private final LocalTables tables;
  private long entriesInLastRead;
  private long lastReadNanos;
  private long lastGrowthNanos;

  ReadSchedule(PeerSession session, long nowNanos) {
    this.session = session;
    this.tables = session.tables;
    this.lastReadNanos = nowNanos;
    this.lastGrowthNanos = nowNanos;
  }

  private long intervalNanos(long entries) {
    long perEntry =
        INTERVAL_NANOS_PER_ENTRY / (tables.mirrors.isNearlyFull() ? EARLY_READ_DIVISOR : 1);
    if (tables.member.config.activeActive() && !session.shouldScan()) {
      perEntry *= ACTIVE_ACTIVE_READ_FACTOR;
    }
    return MIN_INTERVAL_NANOS + entries * perEntry;
  }

  long intervalMs() {
    return TimeUnit.NANOSECONDS.toMillis(
        intervalNanos(Math.max(entriesInLastRead, (long) tables.size() + tables.summed().size())));
  }

  long nanosUntilNextRead(long nowNanos) {
    // A handover can interrupt a refill. A read of the first part would then delay the rest.
    boolean refilling = tables.process.startedEmpty && !tables.isWritten();
    long entries = refilling ? Math.max(entriesInLastRead, tables.size()) : entriesInLastRead;
    long sinceNanos = nowNanos - lastReadNanos;
    if (!session.isReady() || session.recovery.needsRead()) {
      return RELOAD_POLL_NANOS - sinceNanos;
    }
    if (!tables.transfers.isPending() && sinceNanos < MIN_INTERVAL_NANOS) {
      // This spares the frequent calls the calculation below.
      return MIN_INTERVAL_NANOS - sinceNanos;
    }
    long interval =
        intervalNanos(session.mayBeReloading() || tables.checks.isWantedEarly() ? 0 : entries);
    if (tables.transfers.isPending()) {
      interval =
          session.hasTransferEnded()
              ? 0
              : Math.min(
                  interval, RELOAD_POLL_NANOS + entriesInLastRead * STALL_POLL_NANOS_PER_ENTRY);
    }
    return interval - sinceNanos;
  }

  long nanosSinceLastRead(long nowNanos) {
    return nowNanos - lastReadNanos;
  }

  /** Returns whether no transfer has added entries for a while. */
  boolean onReadCompleted(long nowNanos) {
    lastReadNanos = nowNanos;
    // New clients also add entries, but they cause live updates, which the old process does not.
    if (entriesInPass > entriesInLastRead + liveUpdatesSinceRead) {
      lastGrowthNanos = nowNanos;
    }
    entriesInLastRead =
        Math.max(entriesInPass, session.isReady() ? 0 : entriesInLastRead + liveUpdatesSinceRead);
    liveUpdatesSinceRead = 0;
    return nowNanos - lastGrowthNanos >= RELOAD_STALL_NANOS;
  }

  void onScanCompleted(long nowNanos) {
    lastReadNanos = nowNanos;
    entriesInLastRead = (long) tables.size() + tables.summed().ownSize();
  }
}
