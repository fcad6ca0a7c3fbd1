package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.session;

import io.ssyncd.node.runtime.VirtualTime;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Base class for tests that need a cluster of three members (a, b and c), initially stopped and
 * without a leader.
 */
abstract class PromotionFixture {
  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  TestCluster cluster;

  @BeforeEach
  void createCluster() {
    cluster = new TestCluster(time, directory, "a", "b", "c");
  }

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  /**
   * Starts all members, elects member a, and replicates the given number of sessions from its
   * Pound.
   */
  void startWithSessionsOnLeaderA(int count) throws Exception {
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    for (int i = 0; i < count; i++) {
      cluster.farmEndpoint("a").putRecord(session("k" + i, 1_000 + i));
    }
    cluster.awaitSessionCountOnAll(count);
  }
}
