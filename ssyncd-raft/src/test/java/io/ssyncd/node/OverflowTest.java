package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.AWAIT_TIMEOUT;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.node.ingest.FeedIntake;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("node")
class OverflowTest {
  @TempDir Path directory;

  @Test
  void leaderRereadsAllSessionsFromPoundAfterQueueOverflows() throws Exception {
    int sessions = FeedIntake.MAX_KEYS + 20_000;
    try (TestCluster cluster = new TestCluster(directory, "a", "b", "c")) {
      cluster.startAll();
      cluster.electAndAwaitIngest("a");
      // Refuse transfers, because a long garbage collection pause would make the leader hand over.
      cluster.log.refuseTransfers(true);
      ScriptedEndpoint pound = cluster.farmEndpoint("a");
      cluster.log.holdProposals("a");
      for (int i = 0; i < sessions; i++) {
        pound.putRecord(session("k" + i, i));
      }
      assertThat(cluster.node("a").status().queues().get(0).overflows()).isEqualTo(1);
      cluster.log.releaseProposals("a");
      await()
          .atMost(Duration.ofSeconds(60))
          .until(() -> cluster.node("a").table().count(io.ssyncd.session.Kind.HTTP) == sessions);
      assertThat(pound.count("resync")).isPositive();
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(
              () -> cluster.node("b").table().digest().equals(cluster.node("a").table().digest()));
    }
  }
}
