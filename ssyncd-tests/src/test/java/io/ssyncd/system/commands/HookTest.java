package io.ssyncd.system.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Checks that hooks run for each step of a promotion and on loss of quorum. */
@ExtendWith(ShowsLogsOnFailure.class)
class HookTest {
  private static final List<String> PROMOTION =
      List.of("elected", "caught-up", "writing", "verified", "ingesting");

  @TempDir Path dir;

  private Path script(String name, String line) throws IOException {
    Path file = Files.writeString(dir.resolve(name), "#!/bin/sh\n" + line + "\n");
    return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  /** Returns the events for which a member ran its hook, in order. */
  private List<String> hookEvents(TestClusterMember member) {
    try {
      Path file = dir.resolve(member.name() + ".heard");
      return Files.exists(file) ? Files.readAllLines(file) : List.of();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Tag("commands")
  @Test
  void hooksRunWhenMemberBecomesLeaderOrLosesQuorum() throws Exception {
    Path any = script("any", "echo \"$SSYNCD_EVENT\" >> " + dir + "/$SSYNCD_NODE.heard");
    Path bad = script("bad", "echo no announcement; exit 3");
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .addFarm("f1", Farms.ONE_SERVICE)
            .addConfigLine("hooks.any = \"" + any + "\"")
            .addConfigLine("hooks.ingesting = [\"" + bad + "\", up]");
    try (DaemonCluster cluster = spec.build()) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      cluster.awaitThat("it failed", () -> leader.hasWarning("hook-failed"));
      cluster.awaitThat(
          "the promotion is heard of", () -> hookEvents(leader).containsAll(PROMOTION));
      assertThat(hookEvents(leader)).startsWith("follower").containsSubsequence(PROMOTION);
      assertThat(leader.runCtl("status").stdout().replaceAll("\\s+", " "))
          .contains("hooks.ingesting")
          .contains("code 3", "no announcement");
      assertThat(leader.readDaemonLog()).doesNotContain("no announcement");
      for (TestClusterMember follower : cluster.followers()) {
        assertThat(hookEvents(follower)).startsWith("follower").doesNotContain("ingesting");
      }

      leader.kill();
      TestClusterMember successor = cluster.awaitLeader();
      cluster.awaitThat(
          "its promotion is heard of", () -> hookEvents(successor).containsAll(PROMOTION));
      assertThat(hookEvents(successor)).containsSubsequence(PROMOTION);

      TestClusterMember other = cluster.followers().get(0);
      other.kill();
      cluster.awaitThat(
          "the loss is heard of", () -> hookEvents(successor).contains("quorum-lost"));
      leader.start();
      cluster.awaitThat(
          "its end is heard of",
          () ->
              hookEvents(successor).lastIndexOf("quorum-back")
                  > hookEvents(successor).lastIndexOf("quorum-lost"));
    }
  }
}
