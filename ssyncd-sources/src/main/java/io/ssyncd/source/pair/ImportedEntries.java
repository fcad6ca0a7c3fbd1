package io.ssyncd.source.pair;

import io.ssyncd.node.HostClock;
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
final class ImportedEntries {
  /**
   * The maximum number of entries whose raw timestamps are kept. Further entries are converted once
   * and never corrected.
   */
  static final int MAX_ROWS = 1 << 17;

  /** Smaller corrections of an entry's time are not replicated. */
  static final long TOLERANCE_MS = 1_000;

  private final TableView table;
  private final HostClock clock;
  private final MasterJiffies jiffies;
  private final Map<RecentKey, Row> rows = new LinkedHashMap<>();
  final Tally tally = new Tally();
  private int connection;

  /**
   * Timestamps from earlier connections predate a reboot of the legacy master, which reset its
   * jiffies counter.
   */
  private int counterSince;

  private static final class Row {
    int ttl;
    long[] stamps;
    @Nullable RecentEntry told;
    boolean waits;
    int connection;

    Row(int ttl, long[] stamps) {
      this.ttl = ttl;
      this.stamps = stamps;
    }
  }

  ImportedEntries(TableView table, HostClock clock, MasterJiffies jiffies) {
    this.table = table;
    this.clock = clock;
    this.jiffies = jiffies;
  }

  /**
   * Records a new connection to the legacy master.
   *
   * @param number the connection's sequence number
   */
  void connected(int number) {
    connection = number;
    jiffies.connected();
  }

  /** Checks whether the legacy master has rebooted. Called once its dump is complete. */
  void told() {
    if (jiffies.beganAnew()) {
      counterSince = connection;
    }
  }

  /** Returns why an entry's timestamp is implausible, or null if the entry is acceptable. */
  @Nullable String objection(PairFrame.Entry frame) {
    long[] stamps = inOrder(frame.jiffies(), frame.index());
    return jiffies.objection(stamps[stamps.length - 1], clock.millis(), clock.steadyMillis());
  }

  /**
   * Returns the time of the entry's last packet according to the legacy master, or empty if the
   * entry is not tracked.
   */
  OptionalLong toldMs(RecentKey key) {
    Row row = rows.get(key);
    return row == null
        ? OptionalLong.empty()
        : OptionalLong.of(jiffies.toWallMs(row.stamps[row.stamps.length - 1], clock.millis()));
  }

  /**
   * Stores an entry from a dump for later conversion; see {@link #waiting}. Returns false if the
   * capacity is reached.
   */
  boolean hold(PairFrame.Entry frame) {
    Row row = rowOfResponse(frame);
    if (row == null) {
      return false;
    }
    // A frame that replaces an already deferred entry counts as an update.
    tally.updated += row.waits ? 1 : 0;
    row.waits = true;
    return true;
  }

  /**
   * Returns the entry to replicate, or null if the frame is unchanged or outdated. Skipped frames
   * are counted.
   */
  @Nullable RecentEntry take(PairFrame.Entry frame, boolean live) {
    Row row = row(frame, live);
    if (row == null) {
      row = new Row(frame.ttl(), inOrder(frame.jiffies(), frame.index()));
    }
    return news(frame.key(), row);
  }

  /**
   * Returns the deferred entry to replicate, or null if the entry is unknown, unchanged or
   * outdated.
   */
  @Nullable RecentEntry take(RecentKey key) {
    Row row = rows.get(key);
    return row == null ? null : news(key, row);
  }

  /** Returns the keys of the dump entries that have not been converted yet. */
  List<RecentKey> waiting() {
    List<RecentKey> waiting = new ArrayList<>();
    rows.forEach(
        (key, row) -> {
          if (row.waits) {
            waiting.add(key);
          }
        });
    return waiting;
  }

  /**
   * Returns the entries to replicate again, because a better estimate of the master's jiffies
   * counter has changed their times.
   */
  List<RecentEntry> retold() {
    long now = clock.millis();
    List<RecentEntry> again = new ArrayList<>();
    rows.forEach(
        (key, row) -> {
          RecentEntry told = row.told;
          if (told != null && row.connection >= counterSince && told.equals(table.get(key))) {
            RecentEntry better = translate(key, row, now);
            if (!isClose(better, told)) {
              row.told = better;
              again.add(better);
            }
          }
        });
    return again;
  }

  /** Stores an entry that arrived in response to a request, not as a live event. */
  private @Nullable Row rowOfResponse(PairFrame.Entry frame) {
    return row(frame, /* live= */ false);
  }

  private @Nullable Row row(PairFrame.Entry frame, boolean live) {
    long[] stamps = inOrder(frame.jiffies(), frame.index());
    jiffies.seen(stamps[stamps.length - 1], clock.millis(), clock.steadyMillis(), live);
    Row row = rows.get(frame.key());
    if (row == null && rows.size() < MAX_ROWS) {
      row = new Row(frame.ttl(), stamps);
      rows.put(frame.key(), row);
    } else if (row != null) {
      row.ttl = frame.ttl();
      row.stamps = stamps;
    }
    if (row != null) {
      row.connection = connection;
    }
    return row;
  }

  private @Nullable RecentEntry news(RecentKey key, Row row) {
    row.waits = false;
    RecentEntry entry = translate(key, row, clock.millis());
    RecentEntry told = row.told;
    if (told != null && isClose(entry, told)) {
      tally.unchanged++;
      return null;
    }
    if (table.get(key) instanceof RecentEntry known && !known.equals(told)) {
      if (isClose(entry, known)) {
        row.told = known;
        tally.unchanged++;
        return null;
      }
      if (known.lastSeenMs() > entry.lastSeenMs()) {
        tally.older++;
        return null;
      }
    }
    row.told = entry;
    return entry;
  }

  private RecentEntry translate(RecentKey key, Row row, long now) {
    long[] times = new long[row.stamps.length];
    for (int i = 0; i < times.length; i++) {
      times[i] = jiffies.toWallMs(row.stamps[i], now);
    }
    return new RecentEntry(key, row.ttl, times);
  }

  private static boolean isClose(RecentEntry one, RecentEntry other) {
    return one.stamps() == other.stamps()
        && one.ttl() == other.ttl()
        && Math.abs(one.lastSeenMs() - other.lastSeenMs()) <= TOLERANCE_MS;
  }

  /** Returns whether the legacy master has sent this entry and the entry is still tracked. */
  boolean has(RecentKey key) {
    return rows.containsKey(key);
  }

  void remove(RecentKey key) {
    rows.remove(key);
  }

  /**
   * Returns the timestamps of an xt_recent ring buffer, oldest first. {@code index} normally points
   * to the oldest one. If the index is wrong, as with large rings, the values are sorted, which is
   * safe because a 64-bit counter does not wrap.
   */
  static long[] inOrder(long[] ring, int index) {
    long[] turned = new long[ring.length];
    int from = index < ring.length ? index : 0;
    boolean ascending = true;
    for (int i = 0; i < ring.length; i++) {
      turned[i] = ring[(from + i) % ring.length];
      ascending &= i == 0 || turned[i] >= turned[i - 1];
    }
    if (!ascending) {
      Arrays.sort(turned);
    }
    return turned;
  }
}
