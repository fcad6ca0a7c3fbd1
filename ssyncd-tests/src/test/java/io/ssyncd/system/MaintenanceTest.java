package io.ssyncd.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.Command;
import io.ssyncd.testkit.Member;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** A balancer is worked on while its daemon goes on replicating. */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("long")
class MaintenanceTest {
  @TempDir Path dir;

  @Test
  void aLeaderThatIsTakenOutOfServiceFollowsUntilItIsPutBack() {
    try (Cluster cluster = ClusterSpec.in(dir).farm("shop", Farms.ONE_SERVICE).build()) {
      Member out = cluster.startPounds().start().awaitLeader();
      out.pound("shop").traffic("client-", 20);
      cluster.awaitSessions("shop", 20);

      Command.Result taken = out.ctl("maintenance", "on").ok();
      Member next = cluster.awaitLeader();
      assertThat(next).isNotSameAs(out);
      assertThat(taken.out()).startsWith(next.name() + " is serving.");
      cluster.awaitThat("keepalived is told", () -> read(out.trackFile()).equals("-254"));
      for (Member each : cluster.members()) {
        cluster.awaitThat(each.name() + " says so", () -> each.warns("out-of-service"));
      }
      assertThat(out.ctl("switch", "master").exit()).isEqualTo(75);
      assertThat(out.ctl("switch", "master", "--force").exit()).isEqualTo(75);

      out.stop();
      out.start();
      cluster.awaitThat("it is so after a restart", () -> out.warns("out-of-service"));
      next.kill();
      Member third = cluster.awaitLeader();
      assertThat(third).as("the only one that may lead").isNotSameAs(out);
      third.pound("shop").traffic("later-", 10);
      cluster.awaitThat(
          "it replicates",
          () -> out.status().orElseThrow().at("/sessions/http/shop").asInt() == 30);
      assertThat(third.ctl("maintenance", "on", "--timeout", "1s").exit())
          .as("nobody else may lead")
          .isEqualTo(75);

      out.ctl("maintenance", "off").ok();
      third.ctl("switch", "backup").ok();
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
