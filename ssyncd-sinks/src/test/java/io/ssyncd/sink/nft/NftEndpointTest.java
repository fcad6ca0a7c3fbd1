package io.ssyncd.sink.nft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import io.ssyncd.source.nft.HostMaps;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.nft.NftConfig;
import io.ssyncd.source.nft.NftMaps;
import io.ssyncd.source.start.ProxyStart;
import io.ssyncd.testkit.InMemoryReplicatedState;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests that an nftables map element created by a real packet on the leader is replicated to the
 * follower's map.
 */
@Tag("nftables")
class NftEndpointTest {
  private static final Scope MAP = new Scope(Kind.NFT, "inet shop clients");
  private static final NftConfig CONFIG =
      new NftConfig(
          new MapGlobs(List.of(MAP.name())), Duration.ofMillis(50), 10, false, Map.of(), Map.of());
  private static final String CLIENT = "10.9.0.1";

  private final InMemoryReplicatedState cluster = new InMemoryReplicatedState();
  private NetworkNamespace leader;
  private NetworkNamespace follower;
  private NftEndpoint leaderEndpoint;
  private NftEndpoint followerEndpoint;

  @BeforeAll
  static void assumeRoot() {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "needs root for network namespaces");
  }

  @BeforeEach
  void start() throws Exception {
    leader = createBalancerNamespace();
    follower = createBalancerNamespace();
    leaderEndpoint = endpoint(leader);
    followerEndpoint = endpoint(follower);
  }

  private static NetworkNamespace createBalancerNamespace() throws Exception {
    NetworkNamespace namespace = NetworkNamespace.create();
    namespace.addLoopbackAddress(CLIENT);
    namespace.run(
        "nft",
        """
        table inet shop {
          map clients { type ipv4_addr : mark; flags dynamic,timeout; timeout 2m; }
          chain in { type filter hook input priority 0; udp dport 9 update @clients { ip saddr : 0x200 }; }
        }
        """);
    return namespace;
  }

  private static NftEndpoint endpoint(NetworkNamespace in) {
    return new NftEndpoint(CONFIG, () -> open(in), ProxyStart.Factory::none);
  }

  private static NftMaps open(NetworkNamespace in) throws IOException {
    try {
      return in.callInNamespace(HostMaps::open);
    } catch (InterruptedException e) {
      throw new IOException(e);
    }
  }

  @AfterEach
  void tearDown() throws Exception {
    leaderEndpoint.close();
    followerEndpoint.close();
    leader.close();
    follower.close();
  }

  private ScopeReport write(NftEndpoint to) throws Exception {
    return to.sink()
        .write(WriteOrder.ofOperatorRequest(cluster.table(), Set.of(), WriteOrder.Fence.NONE))
        .get(0);
  }

  private int replicatedCount() {
    return cluster.table().count(Kind.NFT);
  }

  @Test
  void replicatesElementWithRemainingTimeoutAndThenItsDeletion() throws Exception {
    leaderEndpoint.source().start(cluster);
    leader.sendUdpPacketsToSelf(CLIENT, 1);
    await().until(() -> replicatedCount() == 1);
    assertThat(write(followerEndpoint).applied()).isEqualTo(1);
    assertThat(follower.run("nft", "list map inet shop clients"))
        .containsPattern("10.9.0.1 expires 1m5.s[0-9]*ms : 0x00000200");
    NftEndpoints kind = new NftEndpoints(CONFIG, List.of());
    OpaqueRecord record = (OpaqueRecord) cluster.table().records(MAP).get(0);
    assertThat(kind.identityOf(record.key()).text("address")).isEqualTo(CLIENT);
    assertThat(kind.valuesOf(record).text("text")).matches("-> 0x200, 11\\d s left");
    assertThat(kind.targetOf(record).text("data")).isEqualTo("0x200");

    leader.run("nft", "delete element inet shop clients { 10.9.0.1 }");
    assertThat(write(leaderEndpoint).applied()).as("it was taken out").isZero();
    await().until(() -> replicatedCount() == 0);
    assertThat(write(followerEndpoint).removed()).isEqualTo(1);
    assertThat(follower.run("nft", "list map inet shop clients")).doesNotContain(CLIENT);
    assertThat(leaderEndpoint.source().feed()).isEqualTo(new Feed(Kind.NFT, "*"));
  }
}
