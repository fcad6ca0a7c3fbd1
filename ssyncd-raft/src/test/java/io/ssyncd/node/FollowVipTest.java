package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.AWAIT_TIMEOUT;
import static io.ssyncd.node.TestCluster.SETTLE_TIME;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.net.InetAddresses;
import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.node.vip.NotifyFifoTest;
import io.ssyncd.node.vip.VipWatch;
import java.net.InetAddress;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that leadership follows the VIP, as detected from keepalived notifications or the host's
 * interface addresses.
 */
class FollowVipTest {
  private static final InetAddress VIP = InetAddresses.forString("10.99.0.1");

  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  private TestCluster cluster;
  private final Map<String, FileChannel> keepalived = new HashMap<>();

  @BeforeEach
  void createCluster() {
    cluster = new TestCluster(time, directory, "a", "b", "c");
    cluster.follow = true;
  }

  @AfterEach
  void closeCluster() throws Exception {
    cluster.close();
    for (FileChannel fifo : keepalived.values()) {
      fifo.close();
    }
  }

  /** Replaces the unstarted cluster, because a read from a FIFO would stop the simulation. */
  private void startWithNotifyFifos() throws Exception {
    cluster = new TestCluster(directory, "a", "b", "c");
    cluster.follow = true;
    cluster.usesNotifyFifo = true;
    for (String name : List.of("a", "b", "c")) {
      Path fifo = cluster.fifo(name).orElseThrow();
      NotifyFifoTest.createFifo(fifo);
      keepalived.put(name, NotifyFifoTest.openAsKeepalived(fifo));
      sendKeepalivedState(name, "BACKUP");
    }
    cluster.startAll();
  }

  private void sendKeepalivedState(String name, String state) throws Exception {
    NotifyFifoTest.writeText(keepalived.get(name), "INSTANCE \"VI_1\" " + state + " 100\n");
  }

  @Test
  @Tag("node")
  @Tag("short")
  void memberInVrrpMasterStateBecomesLeader() throws Exception {
    startWithNotifyFifos();
    cluster.log.elect("a");
    cluster.awaitState("a", NodeState.VERIFIED);
    await().atMost(AWAIT_TIMEOUT).until(() -> cluster.hasWarning("a", "vip-elsewhere"));
    sendKeepalivedState("b", "MASTER");
    cluster.awaitState("b", NodeState.INGESTING);
    cluster.farmEndpoint("b").putRecord(session("k", 1));
    cluster.awaitSessionCountOnAll(1);
    assertThat(cluster.log.transfers()).containsOnly("b");
    NodeStatus.AddressStatus addressStatus = cluster.node("b").status().address();
    assertThat(addressStatus.vip()).isEqualTo("here");
    assertThat(addressStatus.instances()).containsEntry("VI_1", "MASTER");
    assertThat(addressStatus.moves()).isEqualTo(1);
  }

  /**
   * Regression test: when the VIP moved during an election, the VIP holder's first leadership
   * request failed and was retried only five seconds later.
   */
  @Test
  void retriesFailedLeadershipTransferToVipHolderPromptly() throws Exception {
    cluster.vip = List.of(VIP);
    cluster.transferPause = Duration.ofMinutes(10);
    cluster.startAll();
    cluster.log.elect("a");
    cluster.awaitState("a", NodeState.VERIFIED);
    cluster.log.refuseTransfers(true);
    cluster.addresses.get("b").add(VIP);
    // Both the current leader and the VIP holder request the leadership transfer.
    time.awaitThat(() -> cluster.log.transfers().size() >= 2);
    cluster.log.refuseTransfers(false);
    cluster.awaitState("b", NodeState.INGESTING);
  }

  @Test
  @Tag("node")
  void leadershipFollowsVipAfterVrrpFault() throws Exception {
    startWithNotifyFifos();
    sendKeepalivedState("a", "MASTER");
    cluster.electAndAwaitIngest("a");
    sendKeepalivedState("a", "FAULT");
    cluster.awaitState("a", NodeState.VERIFIED);
    sendKeepalivedState("c", "MASTER");
    cluster.awaitState("c", NodeState.INGESTING);
    cluster.awaitState("a", NodeState.FOLLOWER);
  }

  @Test
  void leadershipStopsFollowingFlappingVip() throws Exception {
    cluster.vip = List.of(VIP);
    cluster.holdDown = Duration.ofMinutes(5);
    cluster.startAll();
    cluster.addresses.get("a").add(VIP);
    cluster.electAndAwaitIngest("a");
    cluster.addresses.get("a").clear();
    cluster.addresses.get("b").add(VIP);
    cluster.awaitState("b", NodeState.INGESTING);
    cluster.addresses.get("b").clear();
    // Leadership has followed the VIP once. It follows again only after the VIP has stayed on one
    // host for the hold-down time.
    for (int i = 0; i < 3; i++) {
      cluster.addresses.get("a").clear();
      time.awaitThat(() -> vipLocation("a").equals("elsewhere"));
      cluster.addresses.get("a").add(VIP);
      time.awaitThat(() -> vipLocation("a").equals("here"));
    }
    time.awaitThat(() -> cluster.hasWarning("a", "vip-flaps"));
    assertThat(cluster.log.leader()).isEqualTo("b");
    assertThat(cluster.log.transfers()).containsOnly("b");
  }

  private String vipLocation(String name) {
    return cluster.node(name).status().address().vip();
  }

  @Test
  void leaderReplicatesButWarnsWhileVipLocationIsUnknown() throws Exception {
    cluster.usesNotifyFifo = true;
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    time.awaitThat(() -> cluster.hasWarning("a", "vip-unknown"));
    time.awaitThat(() -> cluster.hasWarning("a", "notify-fifo"));
    assertThat(vipLocation("a")).isEqualTo("unknown");
    assertThat(cluster.log.transfers()).isEmpty();
  }

  @Test
  void leadershipFollowsVipOnLocalInterface() throws Exception {
    cluster.vip = List.of(VIP);
    cluster.startAll();
    cluster.addresses.get("a").add(VIP);
    cluster.electAndAwaitIngest("a");
    cluster.addresses.get("a").clear();
    cluster.addresses.get("b").add(VIP);
    cluster.awaitState("b", NodeState.INGESTING);
    assertThat(cluster.log.transfers()).containsOnly("b");
  }

  @ParameterizedTest(name = "with a track file: {0}")
  @ValueSource(booleans = {false, true})
  void standbyThatNeverRanKeepalivedIsReportedWhileAnotherMemberRunsIt(boolean usesTrackFile)
      throws Exception {
    cluster.usesTrackFile = usesTrackFile;
    AtomicBoolean running = startWithVipOnAAndKeepalivedOnB();
    awaitOwnRefusal("c", "keepalived is not running, although it runs on b");
    assertThat(ownRefusals("a")).as("the VIP holder").isEmpty();

    // Without any keepalived in the cluster, another program may move the VIP.
    running.set(false);
    time.awaitThat(() -> ownRefusals("c").isEmpty());
    time.runFor(SETTLE_TIME);
    assertThat(cluster.log.transfers()).isEmpty();
  }

  @Test
  void stoppedKeepalivedIsReportedWithoutAFifoUntilTheVipIsPlacedByHand() throws Exception {
    cluster.usesTrackFile = false;
    AtomicBoolean running = startWithVipOnAAndKeepalivedOnB();
    awaitOwnRefusal("c", "although it runs on b");
    running.set(false);
    awaitOwnRefusal("b", "keepalived is not running");

    cluster.addresses.get("a").clear();
    cluster.addresses.get("b").add(VIP);
    cluster.awaitState("b", NodeState.INGESTING);
    time.awaitThat(() -> !cluster.hasWarning("b", "vip-refused"));
  }

  /** Returns the switch that keeps b's keepalived running. */
  private AtomicBoolean startWithVipOnAAndKeepalivedOnB() throws Exception {
    AtomicBoolean running = new AtomicBoolean(true);
    cluster.vip = List.of(VIP);
    cluster.network =
        name ->
            new VipWatch.HostNetworkState() {
              @Override
              public boolean hasAddress(InetAddress wanted) {
                return cluster.addresses.get(name).contains(wanted);
              }

              @Override
              public OptionalLong unreadBytesInVrrpSockets() {
                return name.equals("b") && running.get()
                    ? OptionalLong.of(0)
                    : OptionalLong.empty();
              }
            };
    cluster.addresses.get("a").add(VIP);
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    return running;
  }

  private void awaitOwnRefusal(String name, String reason) {
    time.awaitThat(() -> ownRefusals(name).toString().contains(reason));
  }

  private List<String> ownRefusals(String name) {
    return cluster.node(name).status().warnings().stream()
        .map(Warning::text)
        .filter(text -> text.startsWith("This host cannot take the VIP"))
        .toList();
  }

  @Test
  void formerLeaderChecksItsInterfacesBeforeItRequestsLeadershipAgain() throws Exception {
    cluster.vip = List.of(VIP);
    cluster.holdDown = Duration.ofMinutes(5);
    cluster.vipPollInterval = Duration.ofMinutes(10);
    cluster.addresses.get("a").add(VIP);
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    cluster.awaitSessionCountOnAll(1);
    List<String> earlierTransfers = cluster.log.transfers();
    cluster.addresses.get("a").clear();
    cluster.log.elect("b");
    time.awaitThat(() -> vipLocation("a").equals("elsewhere"));
    cluster.awaitState("b", NodeState.VERIFIED);
    assertThat(cluster.log.transfers()).isEqualTo(earlierTransfers);
  }
}
