package io.ssyncd.haproxy.table;

import io.ssyncd.haproxy.admin.AdminAddress;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.source.nft.MapGlobs;
import java.net.SocketAddress;
import java.time.Duration;

/**
 * The settings of the {@code haproxy} section.
 *
 * @param peer the address to which HAProxy's {@code peers} section binds
 * @param name HAProxy's {@code localpeer}
 * @param adminSocket the address of HAProxy's {@code stats socket}
 * @param tables selects the replicated tables by their names in the peers protocol
 * @param summedTables selects the tables whose counters are summed instead
 * @param activeActive whether all balancers serve at once
 * @param perHostAddresses selects the backends whose servers' addresses are not compared
 * @param ignoreHealth selects the backends whose servers' health is not compared
 * @param interval the minimum time between two commits of one entry's counters
 * @param refreshPercent how far an entry's last use must advance, as a percentage of the table's
 *     {@code expire}, before the new time alone is replicated
 * @param maxEntries the maximum number of replicated entries
 */
public record HaproxyConfig(
    SocketAddress peer,
    String name,
    AdminAddress adminSocket,
    MapGlobs tables,
    MapGlobs summedTables,
    boolean activeActive,
    MapGlobs perHostAddresses,
    MapGlobs ignoreHealth,
    Duration interval,
    int refreshPercent,
    int maxEntries,
    HostClock clock,
    Connector connector) {
  /** Is appended to a summed table's name to name the table for the other balancers' sums. */
  public static final String OTHERS_SUFFIX = ".others";

  /** The example's health check keeps this host's state in this table, so no pattern selects it. */
  public static final String HEALTH_CHECK_TABLE = "ready-balancers";

  public static final String ACTIVE_STANDBY = "active-standby";
  public static final String ACTIVE_ACTIVE = "active-active";

  /** Keeps the last use in a table without expiry current enough for {@code purge --older-than}. */
  private static final long REFRESH_WITHOUT_EXPIRY_MS = 60_000;

  /** Returns whether the table's entries are committed to the log. */
  public boolean isReplicated(String table) {
    return tables.match(table)
        && !table.equals(HEALTH_CHECK_TABLE)
        && !isSummed(table)
        && !holdsSums(table);
  }

  public boolean isSummed(String table) {
    return summedTables.match(table) && !table.equals(HEALTH_CHECK_TABLE) && !holdsSums(table);
  }

  /** Returns whether the table is the {@code NAME.others} of a summed table. */
  public boolean holdsSums(String table) {
    return table.endsWith(OTHERS_SUFFIX)
        && table.length() > OTHERS_SUFFIX.length()
        && summedTables.match(summedTableOf(table));
  }

  public static String summedTableOf(String tableOfSums) {
    return tableOfSums.substring(0, tableOfSums.length() - OTHERS_SUFFIX.length());
  }

  public boolean sumsAnyTable() {
    return !summedTables.isEmpty();
  }

  /** Returns how far a use must follow its record to be committed although no data has changed. */
  public long refreshMs(TableLayout layout) {
    long expireMs = layout.expireMs();
    return expireMs == 0 ? REFRESH_WITHOUT_EXPIRY_MS : expireMs * refreshPercent / 100;
  }

  /** Returns the time for local entries. Like HAProxy's own timers, it ignores clock steps. */
  public long nowMs() {
    return clock.unsteppedMillis();
  }

  /**
   * Returns the limit of ssyncd's copy of the tables, which also holds recently expired entries.
   */
  public int maxMirroredEntries() {
    return 2 * maxEntries;
  }

  public String peerText() {
    return Connector.describe(peer);
  }

  /** Returns the value of {@code haproxy.mode}. */
  public String mode() {
    return activeActive ? ACTIVE_ACTIVE : ACTIVE_STANDBY;
  }
}
