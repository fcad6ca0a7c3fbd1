package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.ingest.FeedIntake;
import io.ssyncd.node.runtime.VirtualTime;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Is not an everyday test, because filling the queue takes seconds of CPU time. */
@Tag("node")
class OverflowTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;

  @Test
  void leaderRereadsAllSessionsFromPoundAfterQueueOverflows() throws Exception {
    int sessions = FeedIntake.MAX_KEYS + 20_000;
    try (TestCluster cluster = new TestCluster(time, directory, "a", "b", "c")) {
      cluster.startAll();
      cluster.electAndAwaitIngest("a");

      ScriptedEndpoint pound = cluster.farmEndpoint("a");
      cluster.log.holdProposals("a");
      for (int i = 0; i < sessions; i++) {
        pound.putRecord(session("k" + i, i));
      }
      assertThat(cluster.node("a").status().queues().get(0).overflows()).isEqualTo(1);
      cluster.log.releaseProposals("a");
      time.awaitThat(
          () -> cluster.node("a").table().count(io.ssyncd.session.Kind.HTTP) == sessions);
      assertThat(pound.count("resync")).isPositive();
      time.awaitThat(
          () -> cluster.node("b").table().digest().equals(cluster.node("a").table().digest()));
    }
  }
}
