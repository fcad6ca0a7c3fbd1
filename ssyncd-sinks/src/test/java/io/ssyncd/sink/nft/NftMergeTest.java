package io.ssyncd.sink.nft;

import static io.ssyncd.sink.MergingCluster.until;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.sink.MergingCluster;
import io.ssyncd.source.nft.HostMaps;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.nft.NftConfig;
import io.ssyncd.source.nft.NftMaps;
import io.ssyncd.source.nft.NftSource;
import io.ssyncd.source.start.ProxyStart;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that the leader merges nftables elements forwarded by followers, using three network
 * namespaces and real packets. Each host gives new clients its own packet mark: 0xa, 0xb or 0xc.
 */
@Tag("nftables")
@Tag("short")
class NftMergeTest {
  private static final String FIRST = "10.9.0.1";
  private static final String SECOND = "10.9.0.2";
  private static final String THIRD = "10.9.0.3";
  private static final String RULES =
      """
      table inet shop {
        map clients { type ipv4_addr : mark; flags dynamic,timeout; timeout 10m; }
        chain input {
          type filter hook input priority 0;
          udp dport 9 update @clients { ip saddr : 0x%s }
        }
      }
      """;

  @TempDir Path directory;
  private final Map<String, NetworkNamespace> hosts = new HashMap<>();
  private MergingCluster cluster;

  private void start(boolean standbySync) throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "needs root for network namespaces");
    for (String name : MergingCluster.MEMBERS) {
      NetworkNamespace host = NetworkNamespace.create();
      hosts.put(name, host);
      for (String client : List.of(FIRST, SECOND, THIRD)) {
        host.addLoopbackAddress(client);
      }
      Path rules = Files.writeString(directory.resolve(name + ".nft"), RULES.formatted(name));
      host.run("nft", "-f", rules.toString());
    }
    MapGlobs maps = new MapGlobs(List.of("inet shop *"));
    NftConfig config = new NftConfig(maps, Duration.ofMillis(50), 10, false, Map.of(), Map.of());
    cluster =
        new MergingCluster(
            directory,
            NftSource.FEED,
            standbySync,
            name -> new NftEndpoint(config, () -> open(name), ProxyStart.Factory::none));
  }

  private NftMaps open(String member) throws IOException {
    try {
      return hosts.get(member).callInNamespace(HostMaps::open);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException(e);
    }
  }

  @AfterEach
  void stop() throws Exception {
    if (cluster != null) {
      cluster.close();
    }
    for (NetworkNamespace host : hosts.values()) {
      host.close();
    }
  }

  /**
   * Returns the client's packet mark in the member's nftables map, or an empty string if the map
   * has no element for the client.
   */
  private String packetMarkOf(String member, String client) throws Exception {
    String listing = hosts.get(member).run("nft", "list map inet shop clients");
    Matcher element = Pattern.compile(Pattern.quote(client) + " [^:]*: 0x0*(\\w)").matcher(listing);
    return element.find() ? element.group(1) : "";
  }

  @Test
  void mergesNewElementsFromFollowersButNotDeletions() throws Exception {
    start(true);
    hosts.get("a").sendUdpPacketsToSelf(FIRST, 1);
    until("c has the first client", () -> packetMarkOf("c", FIRST).equals("a"));
    cluster.electWithoutVip("b");
    hosts.get("a").sendUdpPacketsToSelf(SECOND, 1);
    until("the leader without the VIP has it", () -> packetMarkOf("b", SECOND).equals("a"));

    cluster.assignVipTo("b", "c");
    hosts.get("c").run("nft", "delete element inet shop clients { " + FIRST + " }");
    hosts.get("c").sendUdpPacketsToSelf(THIRD, 1);
    until("the ingesting leader has it", () -> packetMarkOf("b", THIRD).equals("c"));
    assertThat(cluster.records("b")).hasSize(3);
    assertThat(packetMarkOf("b", FIRST)).isEqualTo("a");
  }

  @Test
  void restartedStandbyForwardsTheElementsOfItsOutage() throws Exception {
    start(true);
    cluster.stopEstablished("b");
    hosts.get("b").sendUdpPacketsToSelf(FIRST, 1);
    cluster.startLate("b");

    until("the leader has it", () -> packetMarkOf("a", FIRST).equals("b"));
  }

  @Test
  void outOfSyncFollowerCannotMoveClientToAnotherBackend() throws Exception {
    start(false);
    hosts.get("a").sendUdpPacketsToSelf(FIRST, 1);
    until("it is replicated", () -> cluster.records("c").size() == 1);
    cluster.assignVipTo("c");
    hosts.get("c").sendUdpPacketsToSelf(FIRST, 1);
    until("c has forwarded it", () -> cluster.forwardedRecordCount("c") > 0);
    hosts.get("c").sendUdpPacketsToSelf(SECOND, 1);

    until("the leader has the new client", () -> packetMarkOf("a", SECOND).equals("c"));
    assertThat(packetMarkOf("c", FIRST)).isEqualTo("c");
    assertThat(packetMarkOf("a", FIRST)).isEqualTo("a");
  }
}
