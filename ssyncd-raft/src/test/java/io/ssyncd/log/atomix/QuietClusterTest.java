package io.ssyncd.log.atomix;

import static org.awaitility.Awaitility.await;

import io.ssyncd.log.LogCluster;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that an idle cluster keeps committing the keep-alive entries of its client sessions. The
 * health check depends on these commits.
 */
@Tag("long")
class QuietClusterTest {
  @TempDir Path directory;

  @Test
  void idleClusterKeepsCommittingKeepAlives() throws Exception {
    try (LogCluster cluster =
        new LogCluster(
                directory,
                2,
                config -> new AtomixLog(config, AtomixLogTest.SMALL),
                log -> ((AtomixLog) log).abort())
            .startAll()) {
      long before = cluster.leader().log().status().commitIndex();
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(
              () ->
                  cluster.all().stream()
                      .map(node -> node.log().status())
                      .allMatch(status -> status.commitIndex() > before + 4 && status.quorum()));
    }
  }
}
