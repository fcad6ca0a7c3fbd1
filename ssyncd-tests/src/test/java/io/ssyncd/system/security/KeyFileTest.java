package io.ssyncd.system.security;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests the manual's procedure for adding a shared key to a running plain-text cluster. */
@Tag("security")
@ExtendWith(ShowsLogsOnFailure.class)
class KeyFileTest {
  private static final int SESSIONS = 1000;

  @TempDir Path dir;

  @Test
  void rollingRestartCanEnableSharedKey() throws IOException {
    Path key = Files.writeString(dir.resolve("cluster.key"), "0123456789abcdef".repeat(4));
    Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-------"));
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir).addFarm("f1", Farms.ONE_SERVICE).build()) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      leader.pound("f1").simulateClientRequests("client-", SESSIONS);
      cluster.awaitSessionCount("f1", SESSIONS);

      List<TestClusterMember> order = new ArrayList<>(cluster.followers());
      order.add(leader);
      for (TestClusterMember member : order) {
        Files.writeString(
            member.configFile(),
            Files.readString(member.configFile()) + "ssyncd.cluster.key-file = \"" + key + "\"\n");
        assertThat(checkConfig(member).exitCode()).isZero();
        member.stop();
        member.start();
        cluster.awaitThat(member.name() + " answers", () -> member.status().isPresent());
      }

      TestClusterMember next = cluster.awaitLeader();
      cluster.awaitSessionCount("f1", SESSIONS);
      next.pound("f1").simulateClientRequests("after-", SESSIONS);
      cluster.awaitSessionCount("f1", 2 * SESSIONS);

      Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-r--r--"));
      assertThat(checkConfig(next).stderr())
          .contains("ssyncd.cluster.key-file")
          .contains("chmod 600");
      next.replaceInConfigFile("ssyncd.cluster.key-file", "# ");
      next.stop();
      next.start();
      cluster.awaitThat(
          "who has no key is told so, and takes no part",
          () ->
              next.readDaemonLog().contains("the host that opened the connection has none")
                  && next.status().filter(s -> s.path("leader").asText("").isEmpty()).isPresent());
    }
  }

  private static ExternalCommand.ExitCodeAndOutput checkConfig(TestClusterMember member) {
    return ExternalCommand.run(
        List.of(
            UnpackedDistribution.currentBuild().ssyncdPath().toString(),
            "--check",
            "--config",
            member.configFile().toString()));
  }
}
