package io.ssyncd.sink.recent;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * Finds each client's most recent entry among a farm's xt_recent tables.
 *
 * <p>A farm has one table per backend, named {@code _FARM_0xMARK_sessions}. A client that changed
 * its backend appears in several tables, and only the timestamps show which entry is current. A
 * kernel that cannot restore timestamps would make all those entries look current, so ssyncd writes
 * only the most recent entry to such a kernel.
 */
final class NewestEntryByClient {
  private static final String MARK = "_0x";

  private final Map<FarmClientKey, RecentEntry> latest = new HashMap<>();

  private record FarmClientKey(String farm, Bytes clientAddress) {}

  static NewestEntryByClient of(TableView replicatedState) {
    Map<String, List<Scope>> farms = new HashMap<>();
    for (Scope scope : replicatedState.counts().keySet()) {
      if (scope.kind() == Kind.RECENT) {
        tableNameWithoutFirewallMark(scope.name())
            .ifPresent(farm -> farms.computeIfAbsent(farm, f -> new ArrayList<>()).add(scope));
      }
    }
    NewestEntryByClient index = new NewestEntryByClient();
    farms.forEach(
        (farm, scopes) -> {
          scopes.forEach(
              scope -> replicatedState.records(scope).forEach(r -> index.addIfNewer(farm, r)));
        });
    return index;
  }

  private void addIfNewer(String farm, SessionRecord session) {
    if (session instanceof RecentEntry entry) {
      latest.merge(
          new FarmClientKey(farm, entry.key().address()),
          entry,
          (a, b) -> b.lastSeenMs() > a.lastSeenMs() ? b : a);
    }
  }

  /**
   * Returns whether another table of the same farm has a more recent entry for this entry's client.
   */
  boolean hasNewerEntryInOtherTable(RecentEntry entry) {
    if (latest.isEmpty()) {
      return false;
    }
    RecentEntry last =
        tableNameWithoutFirewallMark(entry.key().table())
            .map(farm -> latest.get(new FarmClientKey(farm, entry.key().address())))
            .orElse(null);
    return last != null
        && !last.key().equals(entry.key())
        && last.lastSeenMs() >= entry.lastSeenMs();
  }

  /**
   * Returns when the client was last seen, if its most recent replicated entry is in another table
   * of the same farm.
   */
  OptionalLong lastSeenMsIfClientChangedTable(String table, Bytes address) {
    RecentEntry last =
        tableNameWithoutFirewallMark(table)
            .map(farm -> latest.get(new FarmClientKey(farm, address)))
            .orElse(null);
    return last == null || last.key().table().equals(table)
        ? OptionalLong.empty()
        : OptionalLong.of(last.lastSeenMs());
  }

  /**
   * Returns the table's name without the digits of the backend's firewall mark, which gives the
   * same string for all tables of a farm. Empty if the name does not have the form {@code
   * _FARM_0xMARK...}.
   */
  static Optional<String> tableNameWithoutFirewallMark(String table) {
    int mark = table.startsWith("_") ? table.lastIndexOf(MARK) : -1;
    if (mark < 1) {
      return Optional.empty();
    }
    int end = mark + MARK.length();
    while (end < table.length() && Character.digit(table.charAt(end), 16) >= 0) {
      end++;
    }
    return end == mark + MARK.length()
        ? Optional.empty()
        : Optional.of(table.substring(0, mark) + MARK + table.substring(end));
  }
}
