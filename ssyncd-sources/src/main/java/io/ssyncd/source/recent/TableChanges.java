package io.ssyncd.source.recent;

import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.polled.Reporter;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Turns one look at a table into changes, and brings what is known of it up to date. */
final class TableChanges {
  /** How many looks have to miss a row: one look at a long table is not one moment's state. */
  static final int LOOKS_TO_DELETE = 2;

  private final KernelTable table;
  private final TableReading reading;
  private final JiffiesClock clock;
  private final Reporter reporter;
  private @Nullable JiffiesMoment moment;
  private int newClients;

  TableChanges(KernelTable table, TableReading reading, JiffiesClock clock, Reporter reporter) {
    this.table = table;
    this.reading = reading;
    this.clock = clock;
    this.reporter = reporter;
  }

  /** Reports that rows had been taken out of a table before it went. */
  static void delete(KernelTable table, List<RecentAddress> before, Reporter reporter) {
    for (RecentAddress address : before) {
      if (!reporter.delete(new RecentKey(table.name(), address.toBytes()))) {
        return;
      }
    }
  }

  /** Whether the clock was asked, and told the time. */
  boolean translated() {
    return moment != null;
  }

  /** Of how many clients packets came that were not known. */
  int newClients() {
    return newClients;
  }

  /**
   * Reports what is newer in the kernel than in the cluster.
   *
   * @param first whether it is the first look since the node wrote the table: what was taken out of
   *     the kernel since then is to leave the cluster, anything else that is missing is left alone
   * @return whether anything was reported
   * @throws IOException if stamps cannot be translated: nothing is known of the rest then
   */
  boolean compare(boolean first) throws IOException, InterruptedException {
    boolean changed = false;
    List<KnownRow> absent = reading.whole() ? reading.absent() : List.of();
    for (RecentRow row : reading.news()) {
      KnownRow known = table.rows.get(row.address());
      boolean same = known != null && known.row.equals(row);
      if (same && table.isOwn(row, clock.width())) {
        continue;
      }
      RecentKey key = new RecentKey(table.name(), row.address().toBytes());
      SessionRecord held = reporter.table().get(key);
      if (row.ttl() == 0 && held instanceof RecentEntry entry && !same) {
        // No packet made it: an earlier life of this node wrote it, or an operator.
        know(row).own(entry);
        continue;
      }
      RecentEntry entry = entry(known, row);
      if (first && held == null && isOutOfDate(entry)) {
        know(row);
        continue;
      }
      if (held instanceof RecentEntry other && !newer(entry, other)) {
        know(row);
        continue;
      }
      if (!reporter.put(entry)) {
        return changed;
      }
      know(row);
      changed = true;
    }
    if (first) {
      changed |= missing(absent);
    }
    return changed;
  }

  /** The row was left here when its entry went, while another member led. */
  private boolean isOutOfDate(RecentEntry entry) throws IOException, InterruptedException {
    long droppedMs =
        Math.max(
            reporter.table().droppedAtMs(entry.key()).orElse(Long.MIN_VALUE),
            reporter.table().dropWatermarkMs(entry.key().scope()).orElse(Long.MIN_VALUE));
    return droppedMs != Long.MIN_VALUE && entry.lastSeenMs() + now().tickMs() + 1 < droppedMs;
  }

  private boolean missing(List<KnownRow> absent) {
    if (table.isTruth()) {
      absent.forEach(gone -> gone.missed = 0); // what an earlier session said may not have arrived
      return vanished(absent);
    }
    absent.forEach(gone -> table.rows.remove(gone.row.address()));
    return false;
  }

  /**
   * Reports what changed since the last look.
   *
   * @return whether anything was reported
   * @throws IOException if stamps cannot be translated: the next look finds the changes again
   */
  boolean report() throws IOException, InterruptedException {
    List<KnownRow> absent = reading.whole() ? reading.absent() : List.of();
    boolean changed = vanished(absent);
    for (RecentRow row : reading.news()) {
      KnownRow known = table.rows.get(row.address());
      if (known != null && known.row.equals(row)) {
        continue;
      }
      if (!reporter.put(entry(known, row))) {
        return changed;
      }
      newClients += known == null && row.ttl() > 0 ? 1 : 0;
      know(row);
      changed = true;
    }
    return changed;
  }

  /**
   * Reports the rows that packets created or refreshed, in standby mode.
   *
   * @return whether anything was reported
   * @throws IOException if stamps cannot be translated
   */
  boolean reportPackets() throws IOException, InterruptedException {
    if (reading.whole() && !table.isTruth()) {
      reading.absent().forEach(gone -> table.rows.remove(gone.row.address()));
    }
    boolean changed = false;
    for (RecentRow row : reading.news()) {
      KnownRow known = table.rows.get(row.address());
      // A row that was only ever written has a TTL of 0.
      if (row.ttl() == 0 || table.isUntouched(row, clock.width())) {
        continue;
      }
      RecentEntry entry = entry(known, row);
      if (!(reporter.table().get(entry.key()) instanceof RecentEntry held) || newer(entry, held)) {
        if (!reporter.put(entry)) {
          return changed;
        }
        changed = true;
      }
      know(row);
    }
    return changed;
  }

  /**
   * Somebody took them out of the table, or a rule did, or newer ones. They are known until the
   * cluster has let go of them, so that no write meanwhile takes them for missing.
   */
  private boolean vanished(List<KnownRow> absent) {
    boolean changed = false;
    for (KnownRow gone : absent) {
      RecentKey key = new RecentKey(table.name(), gone.row.address().toBytes());
      gone.missed++;
      changed |= gone.missed <= LOOKS_TO_DELETE;
      if (gone.missed == LOOKS_TO_DELETE && !reporter.delete(key)) {
        return changed;
      }
      if (gone.missed > LOOKS_TO_DELETE && reporter.table().get(key) == null) {
        table.rows.remove(gone.row.address());
      }
    }
    return changed;
  }

  private RecentEntry entry(@Nullable KnownRow known, RecentRow row)
      throws IOException, InterruptedException {
    return known == null
        ? KnownRow.translate(table.name(), row, now())
        : known.entry(table.name(), row, now());
  }

  private KnownRow know(RecentRow row) {
    KnownRow known = table.rows.get(row.address());
    if (known == null) {
      known = new KnownRow(row, null, 0);
      table.rows.put(row.address(), known);
    }
    known.row = row;
    known.missed = 0;
    known.seenIn = table.readings;
    return known;
  }

  /** By more than translating back and forth explains. */
  private boolean newer(RecentEntry here, RecentEntry there)
      throws IOException, InterruptedException {
    return here.lastSeenMs() > there.lastSeenMs() + now().tickMs() + 1;
  }

  private JiffiesMoment now() throws IOException, InterruptedException {
    JiffiesMoment known = moment;
    if (known == null) {
      known = clock.moment();
      moment = known;
    }
    return known;
  }
}
