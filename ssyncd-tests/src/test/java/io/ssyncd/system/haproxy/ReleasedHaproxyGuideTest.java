package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.HaproxyExample;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Runs the current daemon with the example files of 1.1.0, which use no admin socket. */
@Tag("compatibility")
@ExtendWith(ShowsLogsOnFailure.class)
class ReleasedHaproxyGuideTest {
  private static final Path EXAMPLES = Path.of("src", "test", "resources", "haproxy-1.1.0");
  private static final List<String> COOKIES = HaproxyProcess.cookies(0, 100);

  @TempDir Path dir;

  @Test
  void clientsKeepTheirServersAfterHaproxyRestarts() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "chroot needs root");
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    HaproxyExample example = HaproxyExample.install(EXAMPLES, dir.resolve("haproxy"));
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1")
            .addMemberConfigLine("lb1", example.ssyncdSection());
    try (HaproxyProcess haproxy = new HaproxyProcess(example.directory());
        DaemonCluster daemons = spec.build()) {
      Files.writeString(haproxy.configFile(), example.configWithoutNetwork());
      haproxy.start();
      TestClusterMember member = daemons.start().awaitLeader();
      List<String> servers = haproxy.visit(COOKIES);
      daemons.awaitRecordCount("haproxy", "shop", COOKIES.size());

      restart(haproxy);
      Awaitility.await("the refill")
          .atMost(DaemonCluster.TIMEOUT)
          .until(() -> haproxy.entryCount("shop") == COOKIES.size());
      // Skipping the first client keeps round-robin from repeating its choices in an empty table.
      assertThat(haproxy.visit(COOKIES.subList(1, COOKIES.size())))
          .isEqualTo(servers.subList(1, servers.size()));
      daemons.awaitThat("a healthy member", () -> member.runCtl("status").exitCode() == 0);
    }
  }

  private static void restart(HaproxyProcess haproxy) throws IOException {
    haproxy.close();
    haproxy.start();
  }
}
