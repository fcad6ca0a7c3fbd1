package io.ssyncd.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.SystemdSocket;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests the sd_notify messages that the daemon sends to systemd. */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("packaging")
@Timeout(180)
class SystemdTest {
  @TempDir Path dir;

  @Test
  void notifiesSystemdOfStartupAndStateChanges() throws Exception {
    String socket = dir.resolve("notify").toString();
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setMemberEnvironmentVariable("lb1", "NOTIFY_SOCKET", socket)
            .setMemberEnvironmentVariable("lb1", "WATCHDOG_USEC", "2000000");
    try (SystemdSocket systemd = new SystemdSocket(socket);
        DaemonCluster cluster = spec.build()) {
      cluster.start("lb1");
      assertThat(systemd.receive()).contains("STATUS=starting").doesNotContain("READY=1");
      assertThat(systemd.receiveUntilDatagramContains("READY=1")).contains("WATCHDOG=1");
      TestClusterMember lonely = cluster.member("lb1");
      assertThat(lonely.status().orElseThrow().path("quorum").asBoolean()).isFalse();

      cluster.start("lb2", "lb3");
      TestClusterMember leader = cluster.awaitLeader();
      String does =
          leader == lonely ? "Leader, in state INGESTING" : "Follower of " + leader.name();
      assertThat(systemd.receiveUntilDatagramContains("STATUS=" + does)).doesNotContain("READY=1");

      assertThat(lonely.stop()).isIn(0, 143);
      assertThat(systemd.receiveUntilDatagramContains("STOPPING=1")).contains("STATUS=stopping");
    }
  }
}
