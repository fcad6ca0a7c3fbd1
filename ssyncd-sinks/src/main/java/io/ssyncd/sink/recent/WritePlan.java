package io.ssyncd.sink.recent;

import io.ssyncd.session.RecentEntry;
import io.ssyncd.source.recent.JiffiesMoment;
import io.ssyncd.source.recent.RecentAddress;
import io.ssyncd.source.recent.RecentRow;
import io.ssyncd.source.recent.TablePolicy;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The plan for writing one xt_recent table: the entries to write, oldest first, and the rows to
 * remove. A row that is not in the replicated state normally stays. It is removed if this member
 * wrote it and no packet has touched it since. It is also evicted if the table is full and the row
 * is among the oldest, as the kernel itself would do.
 */
final class WritePlan {
  private final List<PlannedEntry> writes = new ArrayList<>();
  private final List<RecentAddress> victims = new ArrayList<>();
  private final List<RecentAddress> stale = new ArrayList<>();
  private final List<PlannedEntry> adopted = new ArrayList<>();
  private final List<RecentRow> inPlace = new ArrayList<>();
  private long unchanged;
  private long expired;
  private long overstayed;
  private long forgotten;
  private long leftToSiblings;
  private long takenOut;
  private long full;
  private long removed;
  private final List<RecentAddress> extras = new ArrayList<>();

  private WritePlan() {}

  /** Returns the entries to write, oldest first. */
  List<PlannedEntry> writes() {
    return writes;
  }

  /**
   * Returns the rows to evict from a full table, oldest first. They are evicted as the new entries
   * use up the free space.
   */
  List<RecentAddress> victims() {
    return victims;
  }

  /**
   * Returns the obsolete rows to remove, most of which an earlier write created. Their entries were
   * deleted from the replicated state, or have expired, or their clients have moved to another
   * backend. A stock kernel would keep matching such rows, because it recorded the time of the
   * write.
   */
  List<RecentAddress> stale() {
    return stale;
  }

  /**
   * Returns the up-to-date entries whose rows an earlier run of this daemon wrote. Those rows are
   * not cached yet, and no packet created them.
   */
  List<PlannedEntry> adopted() {
    return adopted;
  }

  /** Returns the kernel rows that are already up to date and need no write. */
  List<RecentRow> inPlace() {
    return inPlace;
  }

  /** Returns how many of the obsolete rows are removed because their entries have expired. */
  long overstayed() {
    return overstayed;
  }

  /**
   * Returns how many of the obsolete rows are removed because their entries are no longer in the
   * replicated state.
   */
  long forgotten() {
    return forgotten;
  }

  /** Returns the number of entries whose kernel row is already up to date or newer. */
  long unchanged() {
    return unchanged;
  }

  /** Returns the number of entries that are not written because they have expired. */
  long expired() {
    return expired;
  }

  /**
   * Returns the number of entries that are not written because another table of the farm has a
   * newer entry for the client.
   */
  long leftToSiblings() {
    return leftToSiblings;
  }

  /**
   * Returns the number of entries that are not restored because they were deleted from the leader's
   * kernel table and the deletion is not committed yet.
   */
  long takenOut() {
    return takenOut;
  }

  /** Returns the number of entries that do not fit into the table. */
  long full() {
    return full;
  }

  /**
   * Returns the number of rows that are not in the replicated state and are evicted to make space.
   */
  long removed() {
    return removed;
  }

  /** Returns the rows that are not in the replicated state but are kept. */
  List<RecentAddress> extras() {
    return extras;
  }

  /**
   * The inputs for planning a write.
   *
   * @param command the write format that the kernel supports
   * @param policy the table's policy
   * @param sawLater tests whether another table of the farm has a newer entry for the client
   * @param own tests whether this daemon process wrote a row and the row has no later timestamp
   * @param untouched like {@code own}, but also excludes a row that a packet hit within the same
   *     tick
   * @param known tests whether this daemon process has cached a row for an address
   * @param truth whether a cached row that is missing from the kernel was deleted deliberately
   * @param droppedMs when an address was last deleted from the replicated state, in wall-clock
   *     milliseconds; empty if unknown
   * @param seenElsewhereMs when an address was last seen in another table of the farm
   * @param moment converts jiffies; if null, only missing entries are written
   * @param room the maximum number of rows in the table
   * @param nowMs the current wall-clock time in milliseconds
   */
  record Circumstances(
      Command command,
      TablePolicy policy,
      Predicate<RecentEntry> sawLater,
      Predicate<RecentRow> own,
      Predicate<RecentRow> untouched,
      Predicate<RecentAddress> known,
      boolean truth,
      Function<RecentAddress, OptionalLong> droppedMs,
      Function<RecentAddress, OptionalLong> seenElsewhereMs,
      @Nullable JiffiesMoment moment,
      int room,
      long nowMs) {
    /**
     * Returns whether an earlier run of this daemon wrote the row. Such a row is not cached, and
     * has a TTL of 0 because no packet created it.
     */
    boolean foundling(RecentRow row) {
      return row.ttl() == 0 && !known.test(row.address());
    }

    /**
     * Returns whether the row's entry was deleted from the replicated state while another member
     * was leader, and the client has not used this host since.
     */
    boolean outOfDate(RecentRow row) {
      OptionalLong dropped = droppedMs.apply(row.address());
      return moment != null
          && !truth
          && dropped.isPresent()
          && moment.toWallMs(row.lastSeen()) + moment.tickMs() + 1 < dropped.getAsLong();
    }

    /**
     * Returns whether the client has used another backend since this row was last refreshed. The
     * row would send the client to the wrong backend after a failover.
     */
    boolean isSuperseded(RecentRow row) {
      OptionalLong elsewhere = seenElsewhereMs.apply(row.address());
      return moment != null
          && elsewhere.isPresent()
          && moment.toWallMs(row.lastSeen()) + moment.tickMs() + 1 < elsewhere.getAsLong();
    }

    /**
     * Returns whether the current or an earlier run of this daemon wrote the row, and no packet has
     * refreshed it.
     */
    boolean ours(RecentRow row) {
      return own.test(row) || foundling(row);
    }
  }

  /** Builds a plan by comparing the replicated {@code entries} with the kernel's {@code rows}. */
  static WritePlan of(
      List<RecentEntry> entries, Map<RecentAddress, RecentRow> rows, Circumstances in) {
    WritePlan plan = new WritePlan();
    Map<RecentAddress, RecentRow> unknown = new HashMap<>(rows);
    List<Place> places = new ArrayList<>();
    for (RecentEntry entry : entries) {
      RecentAddress address = RecentAddress.of(entry.key().address());
      RecentRow row = unknown.remove(address);
      plan.place(entry, address, row, in, places);
    }
    for (RecentRow row : unknown.values()) {
      if (in.untouched().test(row) || in.outOfDate(row) || in.isSuperseded(row)) {
        // The row's entry has left the replicated state and the client has not returned, so remove
        // the row too.
        plan.stale.add(row.address());
        plan.forgotten++;
        continue;
      }
      places.add(new Place(seen(row, in), row.address(), row, null, Standing.EXTRA));
    }
    plan.settle(places, in);
    return plan;
  }

  /** The result of comparing a replicated entry with its kernel row. */
  private enum Standing {
    MISSING,
    /**
     * The row is older than the entry, or this member wrote it with a timestamp that is too recent.
     */
    OFF,
    IN_PLACE,
    PASSED_OVER,
    EXTRA
  }

  /** An entry or an existing row that competes for space in the table. */
  private record Place(
      long seenMs,
      RecentAddress address,
      @Nullable RecentRow row,
      @Nullable RecentEntry entry,
      Standing standing) {}

  private void place(
      RecentEntry entry,
      RecentAddress address,
      @Nullable RecentRow row,
      Circumstances in,
      List<Place> places) {
    Standing standing = standing(entry, row, in);
    if (standing == Standing.PASSED_OVER && row != null && (in.ours(row) || in.isSuperseded(row))) {
      stale.add(address);
      return;
    }
    if (standing == Standing.PASSED_OVER && row == null) {
      return;
    }
    long seen = row == null ? entry.lastSeenMs() : Math.max(entry.lastSeenMs(), seen(row, in));
    places.add(new Place(seen, address, row, entry, standing));
  }

  private Standing standing(RecentEntry entry, @Nullable RecentRow row, Circumstances in) {
    if (row == null && in.truth() && in.known().test(RecentAddress.of(entry.key().address()))) {
      takenOut++;
      return Standing.PASSED_OVER;
    }
    if (in.command() == Command.STOCK) {
      if (in.sawLater().test(entry)) {
        leftToSiblings++;
        return Standing.PASSED_OVER;
      }
      if (outlived(entry, in)) {
        if (row == null) {
          expired++;
        } else if (!in.ours(row)) {
          return Standing.IN_PLACE;
        } else {
          overstayed++;
        }
        return Standing.PASSED_OVER;
      }
    }
    if (row == null) {
      return Standing.MISSING;
    }
    JiffiesMoment moment = in.moment();
    if (moment == null) {
      return Standing.IN_PLACE;
    }
    long slack = moment.tickMs() + 1;
    long newer = moment.toWallMs(row.lastSeen()) - entry.lastSeenMs();
    // A row that no packet touched should match its entry's time. It can be too recent if it was
    // written before the jiffies clock was well calibrated.
    boolean tooYoung = newer > slack && in.command() == Command.RESTORE && in.untouched().test(row);
    return newer < -slack || tooYoung ? Standing.OFF : Standing.IN_PLACE;
  }

  private static boolean outlived(RecentEntry entry, Circumstances in) {
    return in.policy()
        .persistence()
        .filter(time -> in.nowMs() - entry.lastSeenMs() >= time.toMillis())
        .isPresent();
  }

  /**
   * Returns when the row was last seen, in wall-clock milliseconds. Without a jiffies clock, every
   * row counts as the newest, so that none is evicted for its age.
   */
  private static long seen(RecentRow row, Circumstances in) {
    JiffiesMoment moment = in.moment();
    return moment == null ? Long.MAX_VALUE : moment.toWallMs(row.lastSeen());
  }

  /**
   * Keeps the most recently seen candidates that fit into the table, and sorts the writes oldest
   * first.
   */
  private void settle(List<Place> places, Circumstances in) {
    places.sort(Comparator.comparingLong(Place::seenMs));
    int losers = Math.max(0, places.size() - in.room());
    for (int i = 0; i < places.size(); i++) {
      Place place = places.get(i);
      if (i < losers) {
        lose(place);
      } else {
        win(place, in);
      }
    }
    writes.sort(Comparator.comparingLong(planned -> planned.entry().lastSeenMs()));
  }

  private void lose(Place place) {
    if (place.standing() == Standing.EXTRA) {
      removed++;
    } else if (place.standing() != Standing.PASSED_OVER) {
      full++;
    }
    if (place.row() != null) {
      victims.add(place.address());
    }
  }

  private void win(Place place, Circumstances in) {
    RecentEntry entry = place.entry();
    switch (place.standing()) {
      case EXTRA -> extras.add(place.address());
      case IN_PLACE -> {
        unchanged++;
        RecentRow row = place.row();
        if (entry != null && row != null && in.command() == Command.STOCK && in.foundling(row)) {
          adopted.add(new PlannedEntry(entry, place.address(), row));
        } else if (row != null && !in.foundling(row)) {
          inPlace.add(row);
        }
      }
      case PASSED_OVER -> {
        // The skipped entry was already counted, and its row stays unchanged.
      }
      case MISSING, OFF -> {
        if (entry != null) {
          writes.add(new PlannedEntry(entry, place.address(), place.row()));
        }
      }
    }
  }
}
