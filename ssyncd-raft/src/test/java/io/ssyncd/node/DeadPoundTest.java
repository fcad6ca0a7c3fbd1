package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.AWAIT_TIMEOUT;
import static io.ssyncd.node.TestCluster.SETTLE_TIME;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.node.vip.NotifyFifoTest;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a host that cannot serve clients gives up leadership and the VIP if another host can
 * serve.
 */
class DeadPoundTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  private TestCluster cluster;
  private final Map<String, FileChannel> keepalived = new HashMap<>();

  @AfterEach
  void closeCluster() throws Exception {
    cluster.close();
    for (FileChannel fifo : keepalived.values()) {
      fifo.close();
    }
  }

  private void start(String... names) throws Exception {
    cluster = new TestCluster(time, directory, names);
    cluster.startAll();
  }

  @Test
  void leaderWithDeadPoundHandsOverAndLowersVrrpPriority() throws Exception {
    start("a", "b", "c");
    cluster.electAndAwaitIngest("a");
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    cluster.awaitSessionCountOnAll(1);
    cluster.farmEndpoint("a").unreachable = true;
    time.awaitThat(() -> !"a".equals(cluster.log.leader()));
    String successor = cluster.log.leader();
    cluster.awaitState(successor, NodeState.INGESTING);
    time.awaitThat(() -> cluster.readTrackValue("a").equals("-50"));
    time.awaitThat(() -> cluster.readTrackValue(successor).equals("100"));
    cluster.farmEndpoint("a").unreachable = false;
    time.awaitThat(() -> cluster.readTrackValue("a").equals("0"));
    assertThat(cluster.log.transfers()).containsExactly(successor);
  }

  @Test
  void briefPoundOutageCausesNoHandover() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b");

    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    cluster.farmEndpoint("a").unreachable = true;
    time.awaitThat(() -> !isPoundConnected("a"));
    time.awaitThat(() -> cluster.readTrackValue("a").equals("50"));
    time.assertHoldsFor(Duration.ofMillis(300), () -> cluster.readTrackValue("a").equals("50"));
    cluster.farmEndpoint("a").unreachable = false;
    time.runFor(SETTLE_TIME);
    assertThat(cluster.log.transfers()).isEmpty();
  }

  /**
   * Without a track file the VIP would not move, so a new leader would ingest from a Pound that has
   * no clients.
   */
  @Test
  void leaderWithDeadPoundStaysLeaderIfItCannotMoveVip() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b");
    cluster.usesTrackFile = false;
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    cluster.farmEndpoint("a").unreachable = true;
    time.awaitThat(() -> !isPoundConnected("a"));
    time.assertHoldsFor(SETTLE_TIME, () -> "a".equals(cluster.log.leader()));
    assertThat(cluster.log.transfers()).isEmpty();
  }

  private boolean isPoundConnected(String name) {
    return cluster.node(name).status().feeds().get(0).connected();
  }

  @Test
  void noHandoverWhileBothPoundsAreDead() throws Exception {
    start("a", "b");
    cluster.electAndAwaitIngest("a");
    cluster.farmEndpoint("b").unreachable = true;
    time.awaitThat(() -> cluster.readTrackValue("b").equals("-50"));
    cluster.farmEndpoint("a").unreachable = true;
    Callable<Boolean> leaderKeepsVip =
        () -> cluster.readTrackValue("a").equals("50") && cluster.readTrackValue("b").equals("0");
    time.awaitThat(leaderKeepsVip);
    time.assertHoldsFor(SETTLE_TIME, leaderKeepsVip);
    assertThat(cluster.log.transfers()).isEmpty();
    cluster.farmEndpoint("b").unreachable = false;
    cluster.awaitState("b", NodeState.INGESTING);
    cluster.farmEndpoint("a").unreachable = false;
    time.awaitThat(() -> cluster.readTrackValue("a").equals("0"));
    assertThat(cluster.log.transfers()).containsExactly("b");
  }

  /**
   * keepalived enters FAULT when one of its own checks fails or it stops. With the strict gate, no
   * other host takes the VIP until leadership moves.
   */
  @Test
  @Tag("node")
  void keepalivedFaultOnLeaderCausesOneHandoverWithoutFlapping() throws Exception {
    startWithStrictGate("a", "b");
    sendKeepalivedState("a", "BACKUP", 103);
    cluster.log.elect("a");
    await().atMost(AWAIT_TIMEOUT).until(() -> cluster.readTrackValue("a").equals("100"));
    sendKeepalivedState("a", "MASTER", 203);
    cluster.awaitState("a", NodeState.INGESTING);
    assertThat(cluster.log.transfers()).isEmpty();

    sendKeepalivedState("a", "FAULT", 203);
    await().atMost(AWAIT_TIMEOUT).until(() -> cluster.readTrackValue("b").equals("100"));
    // The track value must not be -254, which would keep keepalived in FAULT and hide its recovery.
    await().atMost(AWAIT_TIMEOUT).until(() -> cluster.readTrackValue("a").equals("-50"));
    assertThat(cluster.hasWarning("a", "vip-refused")).isTrue();
    await().atMost(AWAIT_TIMEOUT).until(() -> cluster.hasWarning("b", "vip-refused"));
    // keepalived on b does not take the VIP either. Neither member is better, so leadership stays
    // with b.
    await().during(Duration.ofMillis(500)).until(() -> "b".equals(cluster.log.leader()));
    assertThat(cluster.log.transfers()).containsExactly("b");

    sendKeepalivedState("a", "BACKUP", 53);
    await().atMost(AWAIT_TIMEOUT).until(() -> cluster.readTrackValue("a").equals("-254"));
    await().atMost(AWAIT_TIMEOUT).until(() -> !cluster.hasWarning("b", "vip-refused"));
  }

  /**
   * A failed weighted keepalived check lowers the VRRP priority to 1. The VIP then moves only if
   * another host has a higher priority.
   */
  @Test
  @Tag("node")
  void degradedLeaderHandsOverOnlyToMemberWithHigherVrrpPriority() throws Exception {
    startWithStrictGate("a", "b");
    // Member b's low priority above comes from its own track file, which holds keepalived in FAULT.
    sendKeepalivedState("b", "BACKUP_PRIORITY", 1);
    cluster.awaitPublishedReadiness(
        "b", readiness -> readiness.readinessFor(MemberReadiness.VIP).isProblem());
    sendKeepalivedState("a", "BACKUP", 103);
    cluster.log.elect("a");
    await().atMost(AWAIT_TIMEOUT).until(() -> cluster.readTrackValue("a").equals("100"));
    sendKeepalivedState("a", "MASTER", 203);
    sendKeepalivedState("a", "MASTER_PRIORITY", 1);
    await()
        .atMost(AWAIT_TIMEOUT)
        .during(Duration.ofMillis(500))
        .until(() -> cluster.readTrackValue("a").equals("50"));
    assertThat(cluster.log.transfers()).as("neither is better").isEmpty();
    assertThat(cluster.node("a").status().address().instances().values()).containsOnly("MASTER");
    sendKeepalivedState("a", "MASTER_RX_LOWER_PRI", 1);
    await().atMost(AWAIT_TIMEOUT).until(() -> cluster.node("a").status().address().lines() == 5);
    assertThat(cluster.node("a").status().address().instances().values()).containsOnly("MASTER");

    sendKeepalivedState("b", "BACKUP_PRIORITY", 102);
    await().atMost(AWAIT_TIMEOUT).until(() -> cluster.readTrackValue("b").equals("100"));
    assertThat(cluster.log.transfers()).containsExactly("b");
  }

  /** Starts a cluster on real time, because a read from a FIFO would stop the simulation. */
  private void startWithStrictGate(String... names) throws Exception {
    cluster = new TestCluster(directory, names);
    cluster.gate = NodeConfig.Gate.STRICT;
    cluster.usesNotifyFifo = true;
    for (String name : names) {
      Path fifo = cluster.fifo(name).orElseThrow();
      NotifyFifoTest.createFifo(fifo);
      keepalived.put(name, NotifyFifoTest.openAsKeepalived(fifo));
      // keepalived starts in FAULT because of ssyncd's own track file.
      sendKeepalivedState(name, "FAULT", 103);
    }
    cluster.startAll();
  }

  private void sendKeepalivedState(String name, String state, int priority) throws Exception {
    NotifyFifoTest.writeText(
        keepalived.get(name), "INSTANCE \"VI_1\" " + state + " " + priority + "\n");
  }
}
