package io.ssyncd.source.nft;

import java.time.Duration;
import java.util.Map;

/**
 * The settings for replicating nftables maps.
 *
 * @param maps glob patterns for {@code FAMILY TABLE MAP} that select the maps
 * @param interval the base interval between scans of a map
 * @param refreshPercent how far packets must extend an element's expiry time before the element is
 *     replicated again, as a percentage of its lifetime
 * @param conntrack whether to use conntrack events to replicate new clients immediately
 * @param backends for each map pattern, the set ({@code FAMILY TABLE SET}) that lists the valid
 *     backends
 * @param fromRecent for each map, the xt_recent tables whose entries are also written to the map
 */
public record NftConfig(
    MapGlobs maps,
    Duration interval,
    int refreshPercent,
    boolean conntrack,
    Map<String, String> backends,
    Map<String, RecentTables> fromRecent) {
  public NftConfig {
    backends = Map.copyOf(backends);
    fromRecent = Map.copyOf(fromRecent);
  }

  /**
   * The xt_recent tables of an iptables farm. There is one table per backend, and the table's name
   * contains the backend's firewall mark.
   *
   * @param tables a glob for the table names, in which {@code *} stands for the mark's digits, such
   *     as {@code _shop_0x*_sessions}
   * @param seconds how long the iptables rules treat an entry as valid
   */
  public record RecentTables(String tables, int seconds) {}
}
