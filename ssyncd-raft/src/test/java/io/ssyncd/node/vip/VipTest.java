package io.ssyncd.node.vip;

import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.NodeState;
import io.ssyncd.node.TestCluster;
import io.ssyncd.node.runtime.VirtualTime;
import java.net.InetAddress;
import java.net.SocketException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

class VipTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  TestCluster cluster;
  InetAddress vip;

  @BeforeEach
  void startCluster() throws Exception {
    vip = InetAddress.getByName("10.99.0.1");
    cluster = new TestCluster(time, directory, "a", "b", "c");
    cluster.vip = List.of(vip);
    cluster.startAll();
  }

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  @Test
  void leaderStartsReplicatingOnlyOnceItHoldsVip() {
    cluster.log.elect("a");
    cluster.awaitState("a", NodeState.VERIFIED);
    time.awaitThat(() -> cluster.readTrackValue("a").equals("100"));
    time.awaitThat(() -> cluster.hasWarning("a", "vip-elsewhere"));
    assertThat(cluster.farmEndpoint("a").events).containsExactly("write", "wrote");
    assertThat(cluster.log.transfers()).isEmpty();
    cluster.addresses.get("a").add(vip);
    cluster.awaitState("a", NodeState.INGESTING);
    time.awaitThat(() -> !cluster.hasWarning("a", "vip-elsewhere"));
    assertThat(cluster.farmEndpoint("a").ingesting()).isTrue();
  }

  /** Two hosts can hold the VIP after a network partition, or after keepalived was killed. */
  @Test
  void allMembersWarnIfTwoHostsHoldTheVip() {
    cluster.addresses.get("a").add(vip);
    cluster.electAndAwaitIngest("a");
    assertThat(cluster.hasWarning("a", "vip-twice")).isFalse();
    cluster.addresses.get("c").add(vip);
    for (String each : List.of("a", "b", "c")) {
      time.awaitThat(() -> cluster.hasWarning(each, "vip-twice"));
    }
    assertThat(cluster.node("b").status().warnings())
        .anyMatch(warning -> warning.text().contains("a and c"));
    cluster.addresses.get("c").clear();
    time.awaitThat(() -> !cluster.hasWarning("a", "vip-twice"));
  }

  @Test
  void leadershipFollowsTheVip() {
    cluster.addresses.get("a").add(vip);
    cluster.electAndAwaitIngest("a");
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    cluster.awaitSessionCountOnAll(1);
    cluster.addresses.get("a").clear();
    cluster.addresses.get("c").add(vip);
    cluster.awaitState("c", NodeState.INGESTING);
    cluster.awaitState("a", NodeState.FOLLOWER);
    assertThat(cluster.log.transfers()).containsExactly("c");
    assertThat(cluster.farmEndpoint("c").localRecords).hasSize(1);
  }

  @Test
  void leaderRefillsARestartedPoundBeforeTheVipArrives() {
    cluster.addresses.get("a").add(vip);
    cluster.electAndAwaitIngest("a");
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    cluster.awaitSessionCountOnAll(1);
    cluster.log.refuseTransfers(true);
    cluster.addresses.get("a").clear();
    cluster.awaitState("a", NodeState.VERIFIED);

    cluster.farmEndpoint("a").restart();

    time.awaitThat(() -> cluster.farmEndpoint("a").localRecords.size() == 1);
    cluster.addresses.get("a").add(vip);
    cluster.awaitState("a", NodeState.INGESTING);
    time.awaitThat(() -> cluster.readTrackValue("a").equals("100"));
    assertThat(cluster.farmEndpoint("a").count("write")).isEqualTo(2);
  }

  @Test
  void leaderWithoutTheVipDoesNotReplicateDeletions() {
    cluster.addresses.get("a").add(vip);
    cluster.electAndAwaitIngest("a");
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    cluster.awaitSessionCountOnAll(1);
    cluster.log.refuseTransfers(true);
    cluster.addresses.get("a").clear();
    cluster.awaitState("a", NodeState.VERIFIED);
    cluster.farmEndpoint("a").deleteRecord(session("k", 0).key());
    cluster.addresses.get("a").add(vip);
    cluster.awaitState("a", NodeState.INGESTING);
    cluster.awaitSessionCountOnAll(1);
  }

  @Test
  void retriesFailedHandover() {
    cluster.log.refuseTransfers(true);
    cluster.addresses.get("b").add(vip);
    cluster.log.elect("a");
    time.awaitThat(() -> cluster.log.transfers().size() >= 3);
    assertThat(cluster.node("a").status().state()).isEqualTo(NodeState.VERIFIED);
    cluster.log.refuseTransfers(false);
    cluster.awaitState("b", NodeState.INGESTING);
  }

  @Test
  void leadershipTransferPrefersVipHolderIfNoTargetIsGiven() throws Exception {
    cluster.addresses.get("a").add(vip);
    cluster.electAndAwaitIngest("a");
    cluster.addresses.get("c").add(vip);
    time.awaitThat(() -> cluster.hasWarning("a", "vip-twice"));

    time.await(cluster.node("a").transfer(null));

    assertThat(cluster.log.leader()).isEqualTo("c");
  }

  @Test
  void keepsTheLastVipStateIfAddressesCannotBeRead() {
    AtomicBoolean broken = new AtomicBoolean();
    VipWatch watch =
        new VipWatch(
            List.of(vip),
            address -> {
              if (broken.get()) {
                throw new SocketException("no netlink");
              }
              return true;
            },
            null);
    assertThat(watch.mayHoldVip()).isFalse();
    assertThat(watch.detectVipLocationChange()).isTrue();
    broken.set(true);
    assertThat(watch.detectVipLocationChange()).isFalse();
    assertThat(watch.mayHoldVip()).isTrue();
    assertThat(watch.warning()).isNotNull();
    broken.set(false);
    assertThat(watch.detectVipLocationChange()).isFalse();
    assertThat(watch.warning()).isNull();
  }

  @Test
  void findsTheLoopbackAddressOnTheHost() throws Exception {
    assertThat(VipWatch.HostNetworkState.KERNEL.hasAddress(InetAddress.getByName("127.0.0.1")))
        .isTrue();
    assertThat(VipWatch.HostNetworkState.KERNEL.hasAddress(InetAddress.getByName("192.0.2.77")))
        .isFalse();
  }
}
