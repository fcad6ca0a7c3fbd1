package io.ssyncd.source.recent;

import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The last seen state of one xt_recent row, and which of its timestamps result from this member's
 * own write.
 */
final class CachedRecentRow {
  /**
   * The number of timestamps per xt_recent row, unless a module parameter or a rule sets another.
   */
  private static final int DEFAULT_RING_SIZE = 32;

  RecentRow row;

  /** The sequence number of the last scan that found this row. */
  long lastSeenScan;

  /** The number of consecutive scans that did not find this row. */
  int missedScans;

  /**
   * The entry that this member wrote to the row. Null if it wrote none, or if packets have replaced
   * all written timestamps.
   */
  private @Nullable RecentEntry written;

  /**
   * When this member wrote the row to the kernel, the row received one or more timestamps; this
   * field holds the newest of them, in jiffies.
   */
  private long writtenUntil;

  /**
   * Whether the kernel recorded the time of the write instead of the entry's original time, so that
   * the row expires too late.
   */
  private boolean hasWriteTimestamp;

  CachedRecentRow(RecentRow row, @Nullable RecentEntry written, long writtenUntil) {
    this.row = row;
    this.written = written;
    this.writtenUntil = writtenUntil;
  }

  /**
   * Records that the row represents {@code entry}, but carries the time of a write instead of the
   * entry's original time.
   */
  void markWrittenWithCurrentTime(RecentEntry entry) {
    written = entry;
    writtenUntil = row.lastSeen();
    hasWriteTimestamp = true;
  }

  /** Associates the row with a newer replicated version of the written entry. */
  void updateWrittenEntry(RecentEntry entry) {
    written = entry;
  }

  /**
   * Stops treating the row's timestamp as the time of a write, so that the kernel's timestamp
   * decides its expiry.
   */
  void clearWriteTimestampFlag() {
    hasWriteTimestamp = false;
  }

  /**
   * Returns the written entry if the row still carries the time of the write instead of the entry's
   * original time; otherwise null.
   */
  @Nullable RecentEntry entryWithWriteTimestamp(JiffiesWidth width) {
    return hasWriteTimestamp && isUnusedSinceWrite(width) ? written : null;
  }

  /** Returns when the client was last seen, in wall-clock milliseconds. */
  long lastSeenMs(JiffiesMoment moment) {
    RecentEntry base = written;
    return base != null && isUnusedSinceWrite(moment.width())
        ? base.lastSeenMs()
        : moment.toWallMs(row.lastSeen());
  }

  /** Returns whether this member wrote the cached row, and no packet has refreshed it since. */
  boolean isUnusedSinceWrite(JiffiesWidth width) {
    return isUnusedSinceWrite(row, width);
  }

  /**
   * Returns whether this member wrote the row, and its current state {@code now} has no later
   * timestamp.
   */
  boolean isUnusedSinceWrite(RecentRow now, JiffiesWidth width) {
    return written != null && width.since(now.lastSeen(), writtenUntil) <= 0;
  }

  /**
   * Converts the changed row {@code now} to a replicated entry. Timestamps that result from this
   * member's write are replaced with those of the written entry, because an unpatched kernel cannot
   * store the original timestamps.
   */
  RecentEntry toEntry(String table, RecentRow now, JiffiesMoment moment) {
    RecentEntry base = written;
    if (base == null) {
      return toWallClockEntry(table, now, moment);
    }
    int own = 0;
    while (own < now.stamps() && moment.width().since(now.stamp(own), writtenUntil) <= 0) {
      own++;
    }
    if (own == 0) {
      written = null;
      return toWallClockEntry(table, now, moment);
    }
    int fresh = now.stamps() - own;
    int ring = Math.max(DEFAULT_RING_SIZE, Math.max(base.stamps(), now.stamps()));
    int kept = Math.max(0, Math.min(base.stamps(), ring - fresh));
    long[] stamps =
        Arrays.copyOfRange(base.stampsMs(), base.stamps() - kept, base.stamps() + fresh);
    for (int i = 0; i < fresh; i++) {
      stamps[kept + i] = moment.toWallMs(now.stamp(own + i));
    }
    return new RecentEntry(base.key(), now.ttl(), normalizeTimestamps(stamps));
  }

  /**
   * Converts a row that this member did not write to a replicated entry with wall-clock timestamps.
   */
  static RecentEntry toWallClockEntry(String table, RecentRow row, JiffiesMoment moment) {
    long[] stamps = new long[row.stamps()];
    for (int i = 0; i < stamps.length; i++) {
      stamps[i] = moment.toWallMs(row.stamp(i));
    }
    return new RecentEntry(
        new RecentKey(table, row.address().toBytes()), row.ttl(), normalizeTimestamps(stamps));
  }

  private static long[] normalizeTimestamps(long[] stamps) {
    for (int i = 1; i < stamps.length; i++) {
      stamps[i] = Math.max(stamps[i], stamps[i - 1]);
    }
    return stamps.length <= RecentEntry.MAX_STAMPS
        ? stamps
        : Arrays.copyOfRange(stamps, stamps.length - RecentEntry.MAX_STAMPS, stamps.length);
  }
}
