package io.ssyncd.system.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests maintenance mode, in which a member keeps replicating but does not become leader. */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("commands")
class MaintenanceTest {
  @TempDir Path dir;

  @Test
  void leaderStepsDownAndStaysFollowerDuringMaintenance() {
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir).addFarm("shop", Farms.ONE_SERVICE).build()) {
      TestClusterMember out = cluster.startPounds().start().awaitLeader();
      out.pound("shop").simulateClientRequests("client-", 20);
      cluster.awaitSessionCount("shop", 20);

      ExternalCommand.ExitCodeAndOutput taken = out.runCtl("maintenance", "on").assertSuccess();
      TestClusterMember next = cluster.awaitLeader();
      assertThat(next).isNotSameAs(out);
      assertThat(taken.stdout()).startsWith(next.name() + " is serving.");
      cluster.awaitThat("keepalived is told", () -> read(out.keepalivedTrackFile()).equals("-254"));
      for (TestClusterMember each : cluster.members()) {
        cluster.awaitThat(each.name() + " says so", () -> each.hasWarning("out-of-service"));
      }
      assertThat(out.runCtl("switch", "master").exitCode()).isEqualTo(75);
      assertThat(out.runCtl("switch", "master", "--force").exitCode()).isEqualTo(75);

      out.stop();
      out.start();
      cluster.awaitThat("it is so after a restart", () -> out.hasWarning("out-of-service"));
      next.kill();
      TestClusterMember third = cluster.awaitLeader();
      assertThat(third).as("the only one that may lead").isNotSameAs(out);
      third.pound("shop").simulateClientRequests("later-", 10);
      cluster.awaitThat(
          "it replicates",
          () -> out.status().orElseThrow().at("/sessions/http/shop").asInt() == 30);
      assertThat(third.runCtl("maintenance", "on", "--timeout", "1s").exitCode())
          .as("nobody else may lead")
          .isEqualTo(75);

      out.runCtl("maintenance", "off").assertSuccess();
      third.runCtl("switch", "backup").assertSuccess();
      assertThat(cluster.awaitLeader()).isSameAs(out);
    }
  }

  private static String read(Path file) {
    try {
      return Files.readString(file).strip();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
