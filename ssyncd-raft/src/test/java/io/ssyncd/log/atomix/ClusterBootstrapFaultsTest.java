package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogStatus;
import io.ssyncd.log.atomix.guard.CommitIndexAdvancer;
import io.ssyncd.session.RandomRecords;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Bootstraps clusters of two and three members while messages are lost or delayed. Without {@link
 * CommitIndexAdvancer}, one cluster in ten never commits an entry although its members can reach
 * each other.
 */
@Tag("raft")
class ClusterBootstrapFaultsTest {
  private static final int BAD_MESSAGES = 20;

  @TempDir Path directory;

  private void bootstrapCluster(long seed) throws Exception {
    LossyNetwork network = new LossyNetwork(seed, BAD_MESSAGES);
    try (LogCluster cluster =
        new LogCluster(
            directory.resolve("start" + seed),
            2 + (int) Math.floorMod(seed, 2L),
            config -> new AtomixLog(config, AtomixLogTest.SMALL, network, null),
            log -> ((AtomixLog) log).abort())) {
      for (String name : cluster.names()) {
        cluster.start(name);
      }
      await().atMost(LogCluster.TIMEOUT).until(() -> isHealthy(cluster));
      for (String name : cluster.names()) {
        cluster.kill(name);
        cluster.wipe(name);
      }
    }
  }

  /**
   * Returns whether all members report a quorum and have applied an entry. Also asserts that no
   * member reports a quorum before the first commit.
   */
  private static boolean isHealthy(LogCluster cluster) {
    List<LogStatus> reportedStatuses = statuses(cluster);
    if (reportedStatuses.stream().anyMatch(LogStatus::quorum)) {
      assertThat(statuses(cluster)).anyMatch(status -> status.commitIndex() > 0);
    }
    return reportedStatuses.stream()
        .allMatch(status -> status.quorum() && status.appliedIndex() > 0);
  }

  private static List<LogStatus> statuses(LogCluster cluster) {
    return cluster.all().stream().map(node -> node.log().status()).toList();
  }

  private void bootstrapClusters(int count, int parallelism, long seed) throws Exception {
    ExecutorService threads = Executors.newFixedThreadPool(parallelism);
    try {
      List<Callable<Void>> all =
          IntStream.range(0, count)
              .<Callable<Void>>mapToObj(
                  round ->
                      () -> {
                        bootstrapCluster(seed + round);
                        return null;
                      })
              .toList();
      for (Future<Void> each : threads.invokeAll(all)) {
        each.get();
      }
    } finally {
      threads.shutdownNow();
    }
  }

  @Test
  void bootstrapSucceedsOnLossyNetworkInTenTrials() throws Exception {
    bootstrapClusters(10, 10, RandomRecords.seedOfThisRun());
  }

  @Test
  void bootstrapSucceedsOnLossyNetworkInHundredTrials() throws Exception {
    bootstrapClusters(100, 20, RandomRecords.seedOfThisRun());
  }
}
