package io.ssyncd.source.haproxy;

import io.ssyncd.node.HostClock;
import io.ssyncd.source.nft.MapGlobs;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The settings of the {@code haproxy} section.
 *
 * @param peer the address to which HAProxy's {@code peers} section binds
 * @param name HAProxy's {@code localpeer}
 * @param adminSocket the address of HAProxy's {@code stats socket}, or null if it is not used
 * @param tables selects the replicated tables by their names in the peers protocol
 * @param perHostAddresses selects the backends whose servers' addresses are not compared
 * @param interval the minimum time between two commits of one entry's counters
 * @param refreshPercent how far an entry's last use must advance, as a percentage of the table's
 *     {@code expire}, before the new time alone is replicated
 * @param maxEntries the maximum number of replicated entries
 */
public record HaproxyConfig(
    SocketAddress peer,
    String name,
    @Nullable SocketAddress adminSocket,
    MapGlobs tables,
    MapGlobs perHostAddresses,
    Duration interval,
    int refreshPercent,
    int maxEntries,
    HostClock clock) {

  /** Returns the time for entries' timestamps, which does not go back with the system clock. */
  public long nowMs() {
    return clock.millis() + clock.behindMillis();
  }

  /**
   * Returns the limit of ssyncd's copy of the tables, which also holds recently expired entries.
   */
  public int maxMirroredEntries() {
    return 2 * maxEntries;
  }

  public String peerText() {
    return describe(peer);
  }

  /** Returns an address as it is written in the configuration. */
  public static String describe(SocketAddress address) {
    return address instanceof InetSocketAddress tcp
        ? tcp.getHostString() + ":" + tcp.getPort()
        : address.toString();
  }
}
