package io.ssyncd.sink.recent;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.recent.JiffiesMoment;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.source.recent.RecentRow;
import io.ssyncd.table.Staleness;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Finds clients that changed their backend on this host while the change could not be replicated.
 * Restoring their old entry would send them back. Each write creates its own instance. Not
 * thread-safe.
 */
final class UnreplicatedFarmClients {
  private final KernelTables tables;
  private final TableView state;
  private final ProvisionalRecentRows provisional;
  private final Map<String, Map<Bytes, Long>> lastSeenMsByFarm = new HashMap<>();

  UnreplicatedFarmClients(KernelTables tables, TableView state, ProvisionalRecentRows provisional) {
    this.provisional = provisional;
    this.tables = tables;
    this.state = state;
  }

  /** Returns when each such client of the table's farm was last seen. Reads each farm only once. */
  Map<Bytes, Long> lastSeenMsByAddress(String table, JiffiesMoment moment) throws IOException {
    Optional<String> farm = NewestEntryByClient.tableNameWithoutFirewallMark(table);
    if (farm.isEmpty()) {
      return Map.of();
    }
    Map<Bytes, Long> clients = lastSeenMsByFarm.get(farm.get());
    if (clients == null) {
      clients = new HashMap<>();
      for (String name : tables.names()) {
        if (NewestEntryByClient.tableNameWithoutFirewallMark(name).equals(farm)) {
          collect(name, moment, clients);
        }
      }
      lastSeenMsByFarm.put(farm.get(), clients);
    }
    return clients;
  }

  private void collect(String table, JiffiesMoment moment, Map<Bytes, Long> clients)
      throws IOException {
    Predicate<RecentRow> onWrongBackend = provisional.rowsOnWrongBackend(table, moment, state);
    for (RecentRow row : readIfPresent(table)) {
      RecentKey key = new RecentKey(table, row.address().toBytes());
      long seenMs = moment.toWallMs(row.lastSeen()) - moment.tickMs() - 1;
      SessionRecord replicated = state.get(key);
      Staleness.Use use = tables.table(table).lastUse(row, moment);
      if (row.ttl() != 0
          && !use.equals(Staleness.Use.RESTORED)
          && (replicated == null || seenMs > replicated.usedMs())
          && !Staleness.of(state, key, use).wasDeletedSinceUse()
          && !onWrongBackend.test(row)) {
        clients.merge(key.address(), seenMs, Math::max);
      }
    }
  }

  private Collection<RecentRow> readIfPresent(String table) throws IOException {
    try {
      return tables.read(table).values();
    } catch (NoSuchFileException e) {
      // A backend was just removed, so its table holds no client.
      return List.of();
    }
  }
}
