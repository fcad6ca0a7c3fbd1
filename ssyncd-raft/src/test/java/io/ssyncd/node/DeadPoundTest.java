package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.PATIENCE;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.node.vip.NotifyFifoTest;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a host that cannot serve clients gives up leadership and the VIP if another host can
 * serve.
 */
@Tag("long")
class DeadPoundTest {
  @TempDir Path directory;
  private TestCluster cluster;
  private final Map<String, FileChannel> keepalived = new HashMap<>();

  @AfterEach
  void end() throws Exception {
    cluster.close();
    for (FileChannel fifo : keepalived.values()) {
      fifo.close();
    }
  }

  private void start(String... names) throws Exception {
    cluster = new TestCluster(directory, names);
    cluster.startAll();
  }

  @Test
  void leaderWithDeadPoundHandsOverAndLowersVrrpPriority() throws Exception {
    start("a", "b", "c");
    cluster.electAndAwaitIngest("a");
    cluster.f1("a").putRecord(session("k", 1));
    cluster.awaitCounts(1);
    cluster.f1("a").unreachable = true;
    await().atMost(PATIENCE).until(() -> !"a".equals(cluster.log.leader()));
    String heir = cluster.log.leader();
    cluster.awaitState(heir, NodeState.INGESTING);
    await().atMost(PATIENCE).until(() -> cluster.track("a").equals("-50"));
    await().atMost(PATIENCE).until(() -> cluster.track(heir).equals("100"));
    cluster.f1("a").unreachable = false;
    await().atMost(PATIENCE).until(() -> cluster.track("a").equals("0"));
    assertThat(cluster.log.transfers()).containsExactly(heir);
  }

  @Test
  void briefPoundOutageCausesNoHandover() throws Exception {
    cluster = new TestCluster(directory, "a", "b");
    cluster.tuning = TestCluster.tuningWithStatusMaxAge(Duration.ofMinutes(10));
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    cluster.f1("a").unreachable = true;
    await().atMost(PATIENCE).until(() -> !connected("a"));
    await()
        .atMost(PATIENCE)
        .during(Duration.ofMillis(300))
        .until(() -> cluster.track("a").equals("50"));
    cluster.f1("a").unreachable = false;
    assertThat(cluster.log.transfers()).isEmpty();
  }

  /**
   * Without a track file the VIP would not move, so a new leader would ingest from a Pound that has
   * no clients.
   */
  @Test
  void leaderWithDeadPoundKeepsLeadershipWithoutTrackFile() throws Exception {
    cluster = new TestCluster(directory, "a", "b");
    cluster.usesTrackFile = false;
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    cluster.f1("a").unreachable = true;
    await().atMost(PATIENCE).until(() -> !connected("a"));
    await().during(Duration.ofMillis(300)).until(() -> "a".equals(cluster.log.leader()));
    assertThat(cluster.log.transfers()).isEmpty();
  }

  private boolean connected(String name) {
    return cluster.node(name).status().feeds().get(0).connected();
  }

  @Test
  void noHandoverWhileBothPoundsAreDead() throws Exception {
    start("a", "b");
    cluster.electAndAwaitIngest("a");
    cluster.f1("b").unreachable = true;
    await().atMost(PATIENCE).until(() -> cluster.track("b").equals("-50"));
    cluster.f1("a").unreachable = true;
    await()
        .during(Duration.ofMillis(500))
        .atMost(PATIENCE)
        .until(() -> cluster.track("a").equals("50") && cluster.track("b").equals("0"));
    assertThat(cluster.log.transfers()).isEmpty();
    cluster.f1("b").unreachable = false;
    cluster.awaitState("b", NodeState.INGESTING);
    cluster.f1("a").unreachable = false;
    await().atMost(PATIENCE).until(() -> cluster.track("a").equals("0"));
    assertThat(cluster.log.transfers()).containsExactly("b");
  }

  /**
   * keepalived enters FAULT when one of its own checks fails or it stops. With the strict gate, no
   * other host takes the VIP until leadership moves.
   */
  @Test
  void leaderInKeepalivedFaultStateHandsOverOnce() throws Exception {
    startStrict("a", "b");
    sendKeepalivedState("a", "BACKUP", 103);
    cluster.log.elect("a");
    await().atMost(PATIENCE).until(() -> cluster.track("a").equals("100"));
    sendKeepalivedState("a", "MASTER", 203);
    cluster.awaitState("a", NodeState.INGESTING);
    assertThat(cluster.log.transfers()).isEmpty();

    sendKeepalivedState("a", "FAULT", 203);
    await().atMost(PATIENCE).until(() -> cluster.track("b").equals("100"));
    // The track value must not be -254, which would keep keepalived in FAULT and hide its recovery.
    await().atMost(PATIENCE).until(() -> cluster.track("a").equals("-50"));
    assertThat(cluster.hasWarning("a", WarningCode.VIP_REFUSED)).isTrue();
    await().atMost(PATIENCE).until(() -> cluster.hasWarning("b", WarningCode.VIP_REFUSED));
    // keepalived on b does not take the VIP either. Neither member is better, so leadership stays
    // with b.
    await().during(Duration.ofMillis(500)).until(() -> "b".equals(cluster.log.leader()));
    assertThat(cluster.log.transfers()).containsExactly("b");

    sendKeepalivedState("a", "BACKUP", 53);
    await().atMost(PATIENCE).until(() -> cluster.track("a").equals("-254"));
    await().atMost(PATIENCE).until(() -> !cluster.hasWarning("b", WarningCode.VIP_REFUSED));
  }

  /**
   * A failed weighted keepalived check lowers the VRRP priority to 1. The VIP then moves only if
   * another host has a higher priority.
   */
  @Test
  void leaderWithVrrpPriorityOneHandsOverOnlyToHealthierFollower() throws Exception {
    startStrict("a", "b");
    // Member b's low priority above comes from its own track file, which holds keepalived in FAULT.
    sendKeepalivedState("b", "BACKUP_PRIORITY", 1);
    sendKeepalivedState("a", "BACKUP", 103);
    cluster.log.elect("a");
    await().atMost(PATIENCE).until(() -> cluster.track("a").equals("100"));
    sendKeepalivedState("a", "MASTER", 203);
    sendKeepalivedState("a", "MASTER_PRIORITY", 1);
    await()
        .atMost(PATIENCE)
        .during(Duration.ofMillis(500))
        .until(() -> cluster.track("a").equals("50"));
    assertThat(cluster.log.transfers()).as("neither is better").isEmpty();

    sendKeepalivedState("b", "BACKUP_PRIORITY", 102);
    await().atMost(PATIENCE).until(() -> cluster.track("b").equals("100"));
    assertThat(cluster.log.transfers()).containsExactly("b");
  }

  private void startStrict(String... names) throws Exception {
    cluster = new TestCluster(directory, names);
    cluster.gate = NodeConfig.Gate.STRICT;
    cluster.usesNotifyFifo = true;
    for (String name : names) {
      Path fifo = cluster.fifo(name).orElseThrow();
      NotifyFifoTest.createFifo(fifo);
      keepalived.put(name, NotifyFifoTest.keepalived(fifo));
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
