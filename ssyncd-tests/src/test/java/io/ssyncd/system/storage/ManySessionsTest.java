package io.ssyncd.system.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tests that a daemon with a large enough heap holds as many sessions as {@code http.max-sessions}
 * allows by default.
 */
@Tag("cluster")
@ExtendWith(ShowsLogsOnFailure.class)
class ManySessionsTest {
  private static final Logger log = LoggerFactory.getLogger(ManySessionsTest.class);
  private static final int STEP = 200_000;
  private static final int SESSIONS = 2_000_000;

  @TempDir Path dir;

  @Test
  @Timeout(value = 10, unit = TimeUnit.MINUTES)
  void twoMillionSessionsFitIntoAHeapOfTwoAndAHalfGigabytes() {
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1")
            .addFarm("f1", Farms.ONE_SERVICE)
            .setEnvironmentVariable("SSYNCD_JAVA_OPTS", "-Xmx2500m")
            .build()) {
      TestClusterMember node = cluster.startPounds().start().awaitLeader();
      for (int held = STEP; held <= SESSIONS; held += STEP) {
        node.pound("f1").simulateClientRequests("upto-" + held + "-", STEP);
        cluster.awaitSessionCount("f1", held);
      }
      log.info("{} sessions: {} MB resident", SESSIONS, node.daemonProcess().residentKb() / 1000);
      node.stop();
      node.start();
      cluster.awaitSessionCount("f1", SESSIONS);
      assertThat(node.isAlive()).isTrue();
    }
  }
}
