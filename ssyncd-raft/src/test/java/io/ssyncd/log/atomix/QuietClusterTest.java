package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.LogCluster;
import io.ssyncd.log.atomix.base.AtomixTuning;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests an idle cluster with the default settings. */
@Tag("raft")
class QuietClusterTest {
  @TempDir Path directory;

  @Test
  void idleClusterKeepsItsQuorumWithoutAppendingToTheLog() throws Exception {
    try (LogCluster cluster =
        new LogCluster(
                directory,
                2,
                config -> new AtomixLog(config, AtomixTuning.defaults()),
                log -> ((AtomixLog) log).abort())
            .startAll()) {
      for (LogCluster.Node node : cluster.all()) {
        node.propose("before");
      }
      cluster.awaitConvergence();
      AtomicLong lastIndex = new AtomicLong();

      // A leader with pending entries loses its quorum after one proposal timeout without a commit.
      Duration idleTime = AtomixTuning.defaults().proposalTimeout().plusSeconds(2);
      await()
          .atMost(LogCluster.TIMEOUT)
          .during(idleTime)
          .until(
              () ->
                  cluster.all().stream()
                      .map(node -> node.log().status())
                      .allMatch(
                          status ->
                              status.commitIndex() == lastIndex.getAndSet(status.commitIndex())
                                  && status.quorum()));

      assertThat(cluster.followers().get(0).propose("after").index())
          .isEqualTo(lastIndex.get() + 1);
    }
  }
}
