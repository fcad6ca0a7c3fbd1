package io.ssyncd.source.pair;

import com.google.common.collect.Maps;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.table.TableView;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Converts the legacy master's xt_recent entries from jiffies to wall-clock time. The raw
 * timestamps are kept, because the conversion gets more accurate as live updates arrive. An entry
 * whose time changes by more than a second is replicated again. Not thread-safe.
 */
final class XtRecentEntryImporter {
  /**
   * The maximum number of entries whose raw timestamps are kept. Further entries are converted once
   * and never corrected.
   */
  static final int MAX_RAW_ENTRIES = 1 << 17;

  /**
   * When an entry's estimated wall-clock time is corrected by more than this amount, the entry is
   * replicated again. Smaller corrections are ignored.
   */
  static final long TOLERANCE_MS = 1_000;

  private final TableView table;
  private final HostClock clock;
  private final LegacyJiffiesConverter jiffies;
  private final Map<RecentKey, EntryWithJiffiesTimestamps> rawEntries = new LinkedHashMap<>();
  final ImportCounters counters = new ImportCounters();
  private int connection;

  /**
   * The sequence number of the first connection to the legacy master since the master last
   * rebooted. Timestamps from earlier connections can no longer be converted to wall-clock time,
   * because the reboot reset the master's jiffies counter.
   */
  private int firstConnectionSinceReboot;

  private static final class EntryWithJiffiesTimestamps {
    int ttl;
    long[] stamps;
    @Nullable RecentEntry reported;
    boolean deferred;
    int connection;

    EntryWithJiffiesTimestamps(int ttl, long[] stamps) {
      this.ttl = ttl;
      this.stamps = stamps;
    }
  }

  XtRecentEntryImporter(TableView table, HostClock clock, LegacyJiffiesConverter jiffies) {
    this.table = table;
    this.clock = clock;
    this.jiffies = jiffies;
  }

  void onConnected(int connectionNumber) {
    connection = connectionNumber;
    jiffies.onConnected();
  }

  /** Checks whether the legacy master has rebooted. Called once its dump is complete. */
  void onDumpComplete() {
    if (jiffies.resetIfLegacyMasterRebooted()) {
      firstConnectionSinceReboot = connection;
    }
  }

  /** Returns why an entry's timestamp is implausible, or null if the entry is acceptable. */
  @Nullable String rejectionReason(PairFrame.Entry frame) {
    long[] stamps = orderTimestampsOldestFirst(frame.jiffies());
    return jiffies.rejectionReason(stamps[stamps.length - 1], clock.millis(), clock.steadyMillis());
  }

  /**
   * Returns the time of the entry's last packet according to the legacy master, or empty if the
   * entry is not tracked.
   */
  OptionalLong lastPacketOnMasterMs(RecentKey key) {
    EntryWithJiffiesTimestamps row = rawEntries.get(key);
    return row == null
        ? OptionalLong.empty()
        : OptionalLong.of(jiffies.toWallMs(row.stamps[row.stamps.length - 1], clock.millis()));
  }

  /**
   * Stores an xt_recent entry from the legacy master's dump, so that its jiffies timestamps can be
   * converted to wall-clock time later. Returns false if {@link #MAX_RAW_ENTRIES} entries are
   * already stored.
   */
  boolean tryDeferTimestampConversion(PairFrame.Entry frame) {
    EntryWithJiffiesTimestamps row = trackReceivedEntry(frame, /* isLiveUpdate= */ false);
    if (row == null) {
      return false;
    }
    // Count the frame as an update if it replaces an entry that is still waiting for its timestamps
    // to be converted.
    counters.updated += row.deferred ? 1 : 0;
    row.deferred = true;
    return true;
  }

  /**
   * Returns the frame's xt_recent entry with wall-clock timestamps, ready for replication. Returns
   * null if the entry is unchanged or older than the replicated entry, and counts the frame as
   * skipped.
   */
  @Nullable RecentEntry entryToReplicateOrNull(PairFrame.Entry frame, boolean isLiveUpdate) {
    EntryWithJiffiesTimestamps row = trackReceivedEntry(frame, isLiveUpdate);
    if (row == null) {
      row =
          new EntryWithJiffiesTimestamps(frame.ttl(), orderTimestampsOldestFirst(frame.jiffies()));
    }
    return toWallClockEntryIfChanged(frame.key(), row);
  }

  /**
   * Returns the xt_recent entry to replicate for a key, with its jiffies timestamps converted to
   * wall-clock time. The entry must have been stored by {@link #tryDeferTimestampConversion}.
   * Returns null if the entry is unknown, unchanged or older than the replicated entry.
   */
  @Nullable RecentEntry convertDeferredEntryIfChanged(RecentKey key) {
    EntryWithJiffiesTimestamps row = rawEntries.get(key);
    return row == null ? null : toWallClockEntryIfChanged(key, row);
  }

  List<RecentKey> keysAwaitingTimestampConversion() {
    return List.copyOf(Maps.filterValues(rawEntries, row -> row.deferred).keySet());
  }

  /**
   * Returns the entries to replicate again, because a better estimate of the master's jiffies
   * counter has changed their times.
   */
  List<RecentEntry> recomputeEntryTimestamps() {
    long now = clock.millis();
    List<RecentEntry> again = new ArrayList<>();
    rawEntries.forEach(
        (key, row) -> {
          RecentEntry reported = row.reported;
          if (reported != null
              && row.connection >= firstConnectionSinceReboot
              && reported.equals(table.get(key))) {
            RecentEntry better = toWallClockEntry(key, row, now);
            if (!areApproximatelyEqual(better, reported)) {
              row.reported = better;
              again.add(better);
            }
          }
        });
    return again;
  }

  /** Returns null if the capacity is reached. */
  private @Nullable EntryWithJiffiesTimestamps trackReceivedEntry(
      PairFrame.Entry frame, boolean isLiveUpdate) {
    long[] stamps = orderTimestampsOldestFirst(frame.jiffies());
    jiffies.addSample(
        stamps[stamps.length - 1], clock.millis(), clock.steadyMillis(), isLiveUpdate);
    EntryWithJiffiesTimestamps row = rawEntries.get(frame.key());
    if (row == null && rawEntries.size() < MAX_RAW_ENTRIES) {
      row = new EntryWithJiffiesTimestamps(frame.ttl(), stamps);
      rawEntries.put(frame.key(), row);
    } else if (row != null) {
      row.ttl = frame.ttl();
      row.stamps = stamps;
    }
    if (row != null) {
      row.connection = connection;
    }
    return row;
  }

  private @Nullable RecentEntry toWallClockEntryIfChanged(
      RecentKey key, EntryWithJiffiesTimestamps row) {
    row.deferred = false;
    RecentEntry entry = toWallClockEntry(key, row, clock.millis());
    RecentEntry reported = row.reported;
    if (reported != null && areApproximatelyEqual(entry, reported)) {
      counters.unchanged++;
      return null;
    }
    if (table.get(key) instanceof RecentEntry known && !known.equals(reported)) {
      if (areApproximatelyEqual(entry, known)) {
        row.reported = known;
        counters.unchanged++;
        return null;
      }
      if (known.lastSeenMs() > entry.lastSeenMs()) {
        counters.older++;
        return null;
      }
    }
    row.reported = entry;
    return entry;
  }

  private RecentEntry toWallClockEntry(RecentKey key, EntryWithJiffiesTimestamps row, long now) {
    long[] times = new long[row.stamps.length];
    for (int i = 0; i < times.length; i++) {
      times[i] = jiffies.toWallMs(row.stamps[i], now);
    }
    return new RecentEntry(key, row.ttl, times);
  }

  private static boolean areApproximatelyEqual(RecentEntry one, RecentEntry other) {
    return one.stamps() == other.stamps()
        && one.ttl() == other.ttl()
        && Math.abs(one.lastSeenMs() - other.lastSeenMs()) <= TOLERANCE_MS;
  }

  boolean hasJiffiesTimestampsFor(RecentKey key) {
    return rawEntries.containsKey(key);
  }

  void forgetJiffiesTimestampsFor(RecentKey key) {
    rawEntries.remove(key);
  }

  /**
   * Returns the timestamps of an xt_recent ring buffer, oldest first. The frame's index can be
   * wrong for a large ring. Sorting gives the right order, because a 64-bit jiffies counter does
   * not wrap.
   */
  static long[] orderTimestampsOldestFirst(long[] ring) {
    long[] sorted = ring.clone();
    Arrays.sort(sorted);
    return sorted;
  }
}
