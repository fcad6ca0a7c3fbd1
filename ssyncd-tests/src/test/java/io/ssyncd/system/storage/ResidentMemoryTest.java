package io.ssyncd.system.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

@Tag("cluster")
@ExtendWith(ShowsLogsOnFailure.class)
class ResidentMemoryTest {
  private static final Logger log = LoggerFactory.getLogger(ResidentMemoryTest.class);
  private static final int SESSIONS = 100_000;
  private static final long LIMIT_KB = 400_000;

  @TempDir Path dir;

  /** Runs the daemons with the distribution's default JVM options instead of the test defaults. */
  @Test
  void residentMemoryStaysUnder400MbWithHundredThousandSessions() {
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir)
            .addFarm("f1", Farms.THREE_SERVICES)
            .setEnvironmentVariable("SSYNCD_JAVA_OPTS", "")
            .build()) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      leader.pound("f1").simulateClientRequests("client-", SESSIONS);
      cluster.awaitSessionCount("f1", SESSIONS);
      TestClusterMember follower = cluster.followers().get(0);
      follower.runCtl("write", "http").assertSuccess();
      assertThat(follower.pound("f1").sessions()).hasSize(SESSIONS);

      for (TestClusterMember member : cluster.members()) {
        log.info(
            "{}: {} MB resident, {} MB at most",
            member == leader ? "leader" : member == follower ? "follower that wrote" : "follower",
            member.daemonProcess().residentKb() / 1000,
            member.daemonProcess().peakResidentKb() / 1000);
        assertThat(member.daemonProcess().residentKb()).as(member.name()).isLessThan(LIMIT_KB);
      }
    }
  }
}
