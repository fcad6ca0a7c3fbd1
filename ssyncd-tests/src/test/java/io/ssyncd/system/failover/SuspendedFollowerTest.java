package io.ssyncd.system.failover;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.awaitility.Awaitility.await;

import io.ssyncd.system.Farms;
import io.ssyncd.system.RecoveryAssertions;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.CommittedSessionKeyCollector;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.SteadyClientTraffic;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Suspends a follower for so long that the leader's retry backoff could reach one minute, then
 * checks that the follower catches up.
 */
@Tag("failover")
@ExtendWith(ShowsLogsOnFailure.class)
class SuspendedFollowerTest {
  private static final Logger log = LoggerFactory.getLogger(SuspendedFollowerTest.class);
  private static final int CLIENTS_PER_SECOND = 100;
  private static final int SUSPENDED_SECONDS = 90;

  @TempDir Path dir;

  @Test
  void followerCatchesUpAfterBeingSuspendedFor90Seconds() {
    try (DaemonCluster cluster =
            ClusterSpec.inDirectory(dir)
                .useProductionElectionTimeout()
                .addFarm("f1", Farms.LONG_TTL)
                .build();
        CommittedSessionKeyCollector acknowledged = new CommittedSessionKeyCollector()) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      TestClusterMember follower = cluster.followers().get(0);
      acknowledged.startCollectingCommittedKeys(cluster);
      SteadyClientTraffic clients = new SteadyClientTraffic(cluster, "f1", CLIENTS_PER_SECOND);
      clients.start();
      follower.suspend();
      // Measure the suspension by counting sessions, because clients arrive at a fixed rate.
      await()
          .atMost(3 * SUSPENDED_SECONDS, SECONDS)
          .until(
              () ->
                  acknowledged.countKeysWithPrefix(clients.currentSessionKeyPrefix(leader))
                      >= CLIENTS_PER_SECOND * SUSPENDED_SECONDS);

      long resumed = System.nanoTime();
      follower.resume();
      RecoveryAssertions.assertRecovered(cluster, acknowledged, clients);
      log.info(
          "equal {} ms after SIGCONT, with {} sessions",
          (System.nanoTime() - resumed) / 1_000_000,
          acknowledged.sessionKeyCount());
    }
  }
}
