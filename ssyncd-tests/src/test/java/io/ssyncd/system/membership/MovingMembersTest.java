package io.ssyncd.system.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

@ExtendWith(ShowsLogsOnFailure.class)
@Tag("cluster")
class MovingMembersTest {
  @TempDir Path dir;

  @Test
  void daemonsMoveToHostNamesThatResolveOnlyAfterTheStart() throws IOException {
    Path hosts = Files.writeString(dir.resolve("hosts"), "");
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1", "lb2")
            .addFarm("f1", Farms.ONE_SERVICE)
            .setEnvironmentVariable("SSYNCD_JAVA_OPTS", "-Djdk.net.hosts.file=" + hosts);
    try (DaemonCluster cluster = spec.build()) {
      cluster.startPounds().start().awaitLeader().pound("f1").simulateClientRequests("client-", 10);
      cluster.awaitSessionCount("f1", 10);
      cluster.killAll();
      TestClusterMember first = cluster.member("lb1");
      TestClusterMember second = cluster.member("lb2");
      for (TestClusterMember member : cluster.members()) {
        member.replaceInConfigFile(first.raftHostAndPort(), "lb1.test:7001");
        member.replaceInConfigFile(second.raftHostAndPort(), "lb2.test:7002");
      }
      second.replaceInConfigFile(
          "tls { enabled = false }",
          "tls { enabled = false }, listen = \"" + second.host().address() + ":7002\"");

      cluster.members().forEach(TestClusterMember::start);
      cluster.awaitThat("lb1 waits for its name", () -> first.hasWarning("not-listening"));
      cluster.awaitThat("lb2 runs", () -> second.status().isPresent());
      assertThat(second.hasWarning("not-listening")).isFalse();
      Files.write(
          hosts,
          List.of(first.host().address() + " lb1.test", second.host().address() + " lb2.test"));

      cluster.awaitLeader();
      cluster.awaitSessionCount("f1", 10);
      cluster.awaitThat(
          "the member list has the new addresses",
          () -> !first.hasWarning("members-differ") && !second.hasWarning("members-differ"));
      assertThat(first.runCtl("members").stdout()).contains("lb1.test:7001", "lb2.test:7002");
    }
  }
}
