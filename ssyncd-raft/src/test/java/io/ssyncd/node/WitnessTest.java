package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.SETTLE_TIME;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.internal.WriteReport;
import io.ssyncd.node.internal.WriteRequest;
import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.session.Kind;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import org.assertj.core.api.Assertions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

class WitnessTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  TestCluster cluster;

  @BeforeEach
  void startCluster() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b", "w");
    cluster.startAll();
  }

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  @Test
  void electedWitnessHandsOverLeadershipWithoutReplicating() {
    cluster.log.elect("w");
    time.awaitThat(() -> !"w".equals(cluster.log.leader()));
    cluster.awaitState(cluster.log.leader(), NodeState.INGESTING);
    cluster.awaitState("w", NodeState.FOLLOWER);
    assertThat(cluster.hosts.get("w").opened).isEmpty();
    assertThat(cluster.node("w").status().role()).isEqualTo("witness");
    assertThat(cluster.node("w").table().ingester()).isIn("a", "b");
  }

  @Test
  void witnessDoesNotChooseThePreviousLeaderAsSuccessor() {
    cluster.electAndAwaitIngest("a");
    // Both balancers must be known as ready, so that only the previous leadership separates them.
    time.runFor(SETTLE_TIME);
    assertThat(cluster.node("w").status().warnings()).isEmpty();
    cluster.log.elect("w");
    cluster.awaitState("b", NodeState.INGESTING);
    assertThat(cluster.log.transfers()).containsExactly("b");
  }

  @Test
  void witnessRetriesAFailedLeadershipTransfer() {
    cluster.log.refuseTransfers(true);
    cluster.log.elect("w");
    time.awaitThat(() -> cluster.log.transfers().size() >= 2);
    cluster.log.refuseTransfers(false);
    time.awaitThat(() -> !"w".equals(cluster.log.leader()));
  }

  @Test
  void witnessRejectsWritesAndCannotBeATransferTarget() throws Exception {
    WriteReport report =
        time.await(
            cluster.node("w").write(new WriteRequest(Set.of(Kind.HTTP), null, false, true, false)));
    assertThat(report.result()).isEqualTo(WriteReport.Result.REFUSED);
    assertThat(report.errors().get(0)).contains("witness");
    cluster.electAndAwaitIngest("a");
    Assertions.assertThatExceptionOfType(ExecutionException.class)
        .isThrownBy(() -> time.await(cluster.node("a").transfer("w")))
        .withCauseInstanceOf(IllegalArgumentException.class);
    time.await(cluster.node("a").transfer(null));
    cluster.awaitState("b", NodeState.INGESTING);
  }
}
