package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.SETTLE_TIME;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.runtime.VirtualTime;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the values in keepalived's track file during a change of leader. The test moves the VIP as
 * keepalived would.
 */
class VipHandoverTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  private TestCluster cluster;
  private InetAddress vip;

  @BeforeEach
  void startWithMemberAServing() throws Exception {
    vip = InetAddress.getByName("10.99.0.1");
    cluster = new TestCluster(time, directory, "a", "b", "c");
    cluster.vip = List.of(vip);
    cluster.gate = NodeConfig.Gate.STRICT;
    cluster.deadline = Duration.ofMinutes(1);
    cluster.holdDown = Duration.ofHours(1);

    cluster.startAll();
    cluster.log.elect("a");
    cluster.awaitState("a", NodeState.VERIFIED);
    cluster.addresses.get("a").add(vip);
    cluster.awaitState("a", NodeState.INGESTING);
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    cluster.awaitSessionCountOnAll(1);
  }

  @AfterEach
  void closeCluster() {
    cluster.addresses.values().forEach(addresses -> addresses.remove(vip));
    cluster.close();
  }

  private void awaitTrack(String name, String value) {
    time.awaitThat(() -> cluster.readTrackValue(name).equals(value));
  }

  private void moveVip(String from, String to) {
    cluster.addresses.get(to).add(vip);
    cluster.addresses.get(from).remove(vip);
  }

  private Readiness readinessOfA(String subject) {
    return cluster.node("c").status().members().stream()
        .filter(member -> member.name().equals("a"))
        .findFirst()
        .orElseThrow()
        .readiness()
        .readinessFor(subject);
  }

  @Test
  void aStoppingLeaderKeepsTheVipUntilItsSuccessorHasIt() throws Exception {
    CompletableFuture<Void> writes = new CompletableFuture<>();
    cluster.farmEndpoint("b").gate = writes;
    cluster.farmEndpoint("c").gate = writes;
    CompletableFuture<Void> stopped =
        CompletableFuture.runAsync(cluster.node("a")::close, time.runtime().newLoop("stop"));
    time.awaitThat(() -> !cluster.log.transfers().isEmpty());
    String successor = cluster.log.transfers().get(0);
    cluster.awaitState(successor, NodeState.WRITING);
    awaitTrack("a", "50");
    assertThat(stopped).isNotDone();

    // Every real leadership transfer has a moment without a leader. The stopping member must keep
    // waiting through it.
    cluster.log.depose();
    time.assertHoldsFor(Duration.ofMillis(300), () -> !stopped.isDone());
    cluster.log.elect(successor);

    writes.complete(null);
    awaitTrack(successor, "100");
    moveVip("a", successor);
    time.await(stopped);
    assertThat(cluster.readTrackValue("a")).isEqualTo("-254");
    assertThat(directory.resolve("track/a.alive")).doesNotExist();
  }

  @Test
  void leadershipReturnsToHealthyVipHolderAfterUnplannedElection() {
    cluster.logs.get("b").electAfterTimeouts();
    cluster.log.elect("b");
    time.awaitThat(() -> cluster.log.transfers().equals(List.of("a")));
    cluster.awaitState("a", NodeState.INGESTING);
    awaitTrack("a", "100");
  }

  @Test
  void leadershipIsNotTransferredToCrashedVipHolder() {
    cluster.logs.get("b").electAfterTimeouts();
    cluster.log.crash("a");
    cluster.log.elect("b");
    awaitTrack("b", "100");
    time.runFor(SETTLE_TIME);
    assertThat(cluster.log.transfers()).isEmpty();
  }

  @Test
  void leaderGivesUpLeadershipAndVipWhenItsEventLoopHangs() {
    CompletableFuture<Void> gate = new CompletableFuture<>();
    cluster.farmEndpoint("a").nodeThreadGate = gate;
    try {
      awaitTrack("a", "-50");
      assertThat(cluster.log.leader()).isNotEqualTo("a");
      awaitTrack(cluster.log.leader(), "100");
      time.awaitThat(() -> readinessOfA(MemberReadiness.DAEMON).isProblem());
      moveVip("a", cluster.log.leader());
    } finally {
      gate.complete(null);
    }
    awaitTrack("a", "-254");
    time.awaitThat(() -> !readinessOfA(MemberReadiness.DAEMON).isProblem());
  }

  @Test
  void aMemberIsNotReadyWhileItsTrackFileCannotBeWritten() throws Exception {
    Path obstacle = directory.resolve("track/.a.next");
    Files.createDirectory(obstacle);
    time.awaitThat(() -> readinessOfA(MemberReadiness.VIP).isProblem());
    time.awaitThat(() -> !cluster.log.transfers().isEmpty());
    Files.delete(obstacle);
    time.awaitThat(() -> !readinessOfA(MemberReadiness.VIP).isProblem());
  }
}
