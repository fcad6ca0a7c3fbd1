package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.session.Kind;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import org.assertj.core.api.Assertions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("node")
class WitnessTest {
  @TempDir Path directory;
  TestCluster cluster;

  @BeforeEach
  void startCluster() throws Exception {
    cluster = new TestCluster(directory, "a", "b", "w");
    cluster.startAll();
  }

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  @Test
  void electedWitnessHandsOverLeadershipWithoutReplicating() {
    cluster.log.elect("w");
    await().atMost(AWAIT_TIMEOUT).until(() -> !"w".equals(cluster.log.leader()));
    cluster.awaitState(cluster.log.leader(), NodeState.INGESTING);
    cluster.awaitState("w", NodeState.FOLLOWER);
    assertThat(cluster.hosts.get("w").opened).isEmpty();
    assertThat(cluster.node("w").status().role()).isEqualTo("witness");
    assertThat(cluster.node("w").table().ingester()).isIn("a", "b");
  }

  @Test
  void witnessDoesNotChooseThePreviousLeaderAsSuccessor() {
    cluster.electAndAwaitIngest("a");
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> cluster.node("w").status().members().get(0).appliedIndex() != null);
    cluster.log.elect("w");
    cluster.awaitState("b", NodeState.INGESTING);
    assertThat(cluster.log.transfers()).containsExactly("b");
  }

  @Test
  void witnessRetriesAFailedLeadershipTransfer() {
    cluster.log.refuseTransfers(true);
    cluster.log.elect("w");
    await().atMost(AWAIT_TIMEOUT).until(() -> cluster.log.transfers().size() >= 2);
    cluster.log.refuseTransfers(false);
    await().atMost(AWAIT_TIMEOUT).until(() -> !"w".equals(cluster.log.leader()));
  }

  @Test
  void witnessRejectsWritesAndCannotBeATransferTarget() throws Exception {
    WriteReport report =
        cluster
            .node("w")
            .write(new WriteRequest(Set.of(Kind.HTTP), null, false, true, false))
            .get();
    assertThat(report.result()).isEqualTo(WriteReport.Result.REFUSED);
    assertThat(report.errors().get(0)).contains("witness");
    cluster.electAndAwaitIngest("a");
    Assertions.assertThatExceptionOfType(ExecutionException.class)
        .isThrownBy(() -> cluster.node("a").transfer("w").get())
        .withCauseInstanceOf(IllegalArgumentException.class);
    cluster.node("a").transfer(null).get();
    cluster.awaitState("b", NodeState.INGESTING);
  }
}
