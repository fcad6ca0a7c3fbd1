package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.session;

import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** Three members, none of which leads yet. */
abstract class PromotionFixture {
  @TempDir Path directory;
  TestCluster cluster;

  @BeforeEach
  void make() {
    cluster = new TestCluster(directory, "a", "b", "c");
  }

  @AfterEach
  void end() {
    cluster.close();
  }

  /** Three sessions by way of a, which then leads no more. */
  void startWithSessionsOnLeaderA(int count) throws Exception {
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    for (int i = 0; i < count; i++) {
      cluster.f1("a").putRecord(session("k" + i, 1_000 + i));
    }
    cluster.awaitCounts(count);
  }
}
