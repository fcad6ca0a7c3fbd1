package io.ssyncd.sink.recent;

import io.ssyncd.session.Kind;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.recent.JiffiesMoment;
import io.ssyncd.source.recent.KernelTable;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.source.recent.RecentRow;
import io.ssyncd.source.start.KernelTableStarts;
import io.ssyncd.source.start.ProxyStart;
import io.ssyncd.table.TableView;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Applies {@link io.ssyncd.table.Staleness#PROVISIONAL} to xt_recent tables. A farm has one table
 * per backend, so a provisional row conflicts with the client's entry in another table of the farm.
 * Within one table, only the number of hits can conflict. Thread-safe.
 *
 * <p>The start is the host's boot, or the re-creation of all the farm's tables that have replicated
 * entries while the daemon runs. A backend whose table is missing is down. With the kernel module
 * or {@code hits = replay}, an address keeps the higher number of hits.
 */
final class ProvisionalRecentRows {
  private final KernelTables tables;
  private final KernelTableStarts starts;

  /**
   * @param boot supplies the start of a table that exists before the daemon
   */
  ProvisionalRecentRows(KernelTables tables, Function<ProxyStart.Factory, ProxyStart> boot) {
    this.tables = tables;
    this.starts = new KernelTableStarts(boot, ProvisionalRecentRows::farmOf);
  }

  private static Scope farmOf(Scope table) {
    return table.kind() == Kind.RECENT
        ? NewestEntryByClient.tableNameWithoutFirewallMark(table.name())
            .map(Scope::table)
            .orElse(table)
        : table;
  }

  /** Notices the re-created and the missing tables. Call before a write changes any table. */
  void beforeWrite(Collection<String> names, Collection<String> present, TableView state)
      throws InterruptedException {
    for (String name : names) {
      if (!present.contains(name)) {
        starts.onMissing(Scope.table(name));
        continue;
      }
      KernelTable table = tables.table(name);
      table.lock().lockInterruptibly();
      try {
        ProxyStart unused = starts.observe(Scope.table(name), table.generation(), state);
      } finally {
        table.lock().unlock();
      }
    }
  }

  void onRestored(Collection<String> names, TableView state) {
    for (String name : names) {
      Scope farm = farmOf(Scope.table(name));
      startOf(name, state).onRestored(state, scope -> farm.equals(farmOf(scope)));
    }
  }

  private ProxyStart startOf(String table, TableView state) {
    return starts.observe(Scope.table(table), tables.table(table).cachedGeneration(), state);
  }

  /**
   * Returns a function that converts a row of the table to an entry if the row may be provisional.
   */
  Function<RecentRow, Optional<RecentEntry>> candidatesIn(
      String table, @Nullable JiffiesMoment moment, TableView state) {
    ProxyStart start = startOf(table, state);
    if (moment == null || !start.awaitsRestore()) {
      return row -> Optional.empty();
    }
    return row ->
        !start.mayBeProvisional(moment.toWallMs(row.lastSeen()))
                || tables.table(table).isRestoredCopy(row)
            ? Optional.empty()
            : Optional.of(
                new RecentEntry(
                    new RecentKey(table, row.address().toBytes()),
                    row.ttl(),
                    IntStream.range(
                            Math.max(0, row.stamps() - RecentEntry.MAX_STAMPS), row.stamps())
                        .mapToLong(i -> moment.toWallMs(row.stamp(i)))
                        .toArray()));
  }

  /** Returns a test for the provisional rows whose client belongs to another backend. */
  Predicate<RecentRow> rowsOnWrongBackend(
      String table, @Nullable JiffiesMoment moment, TableView state) {
    Function<RecentRow, Optional<RecentEntry>> candidates = candidatesIn(table, moment, state);
    return row -> candidates.apply(row).filter(local -> isOnWrongBackend(local, state)).isPresent();
  }

  private boolean isOnWrongBackend(RecentEntry local, TableView state) {
    Scope farm = farmOf(local.key().scope());
    if (farm.equals(local.key().scope())) {
      return false;
    }
    return state.counts().keySet().stream()
        .filter(scope -> farm.equals(farmOf(scope)))
        .flatMap(
            scope ->
                Stream.ofNullable(state.get(new RecentKey(scope.name(), local.key().address()))))
        .max(Comparator.comparingLong(SessionRecord::usedMs))
        .filter(newest -> !newest.key().equals(local.key()))
        .filter(newest -> !starts.isMissing(newest.key().scope()))
        .filter(newest -> isProvisional(local, newest, state))
        .isPresent();
  }

  private boolean isProvisional(RecentEntry local, SessionRecord replicated, TableView state) {
    boolean expired =
        tables
            .policy(replicated.key().scopeName())
            .persistence()
            .filter(life -> replicated.usedMs() <= tables.overUntil(life))
            .isPresent();
    return !expired
        && startOf(local.key().table(), state).isProvisional(local.usedMs(), replicated.usedMs());
  }

  /**
   * Fills a provisional entry up to the replicated number of hits. Adding both numbers would count
   * a hit twice if the entry was already merged.
   */
  RecentEntry withReplicatedHits(RecentEntry local, TableView state) {
    if (!(state.get(local.key()) instanceof RecentEntry replicated)
        || replicated.stamps() <= local.stamps()
        || !isProvisional(local, replicated, state)) {
      return local;
    }
    long[] earlier =
        LongStream.of(replicated.stampsMs()).filter(ms -> ms < local.stampMs(0)).toArray();
    int from = Math.max(0, earlier.length - (replicated.stamps() - local.stamps()));
    return new RecentEntry(
        local.key(),
        local.ttl(),
        LongStream.concat(
                Arrays.stream(earlier, from, earlier.length), LongStream.of(local.stampsMs()))
            .toArray());
  }

  /** See {@link io.ssyncd.node.Endpoint#correctIfProvisional}. */
  Optional<SessionRecord> correct(RecentEntry local, TableView state) {
    if (!startOf(local.key().table(), state).mayBeProvisional(local.usedMs())) {
      return Optional.of(local);
    }
    return isOnWrongBackend(local, state)
        ? Optional.empty()
        : Optional.of(withReplicatedHits(local, state));
  }
}
