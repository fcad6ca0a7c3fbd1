package io.ssyncd.system.directories;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests ssyncdctl in a cluster without a proxy, in which only two witnesses hold a directory. */
@Tag("directories")
@ExtendWith(ShowsLogsOnFailure.class)
class DirectoryOperatorTest {
  @TempDir Path dir;

  private DaemonCluster build() throws IOException {
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1", "w1", "w2")
            .markAsWitness("w1")
            .markAsWitness("w2")
            .enableTls()
            .addConfigLine("data.port = 7778")
            .addConfigLine("directories.sets.up { members = [w1, w2], min-free = 0 % }")
            .addConfigLine("directories.sets.up { max-lag = 2 s, big-settle = 1 s }");
    for (String name : List.of("lb1", "w1", "w2")) {
      Path tree = Files.createDirectory(dir.resolve("up-" + name));
      spec.addMemberConfigLine(name, "directories.sets.up.path = \"" + tree + "\"");
    }
    return spec.build();
  }

  /** Waits until status has the exit code and the text on each member, and returns all output. */
  private static String awaitStatus(DaemonCluster cluster, int exitCode, String text) {
    StringBuilder all = new StringBuilder();
    for (TestClusterMember member : cluster.members()) {
      all.append(
          cluster
              .await(
                  text + " on " + member.name(),
                  () ->
                      Optional.of(member.runCtl("status"))
                          .filter(
                              result ->
                                  result.exitCode() == exitCode && result.stdout().contains(text)))
              .stdout());
    }
    return all.toString();
  }

  @Test
  void statusFailsOnEveryMemberWhileAWitnessIsBehind() throws IOException {
    try (DaemonCluster cluster = build().start()) {
      assertThat(awaitStatus(cluster, 0, "HEALTHY: Replication works."))
          .doesNotContain("session", "probe", "VIP", "Served");
      assertThat(cluster.member("lb1").runCtl("top", "--once").assertSuccess().stdout())
          .doesNotContain("FARM", "VIP");

      // The sparse file stays unpublished, because hashing it outlasts the test.
      Path huge = dir.resolve("up-w1/huge");
      try (RandomAccessFile file = new RandomAccessFile(huge.toFile(), "rw")) {
        file.setLength(1L << 40);
      }
      awaitStatus(cluster, 1, "max-lag");

      Files.write(huge, new byte[1]);
      awaitStatus(cluster, 0, "HEALTHY");
    }
  }

  @Test
  void emptiesTheTrashOfAnotherMember() throws IOException {
    try (DaemonCluster cluster = build().start()) {
      awaitStatus(cluster, 0, "HEALTHY");
      TestClusterMember member = cluster.member("w1");
      for (String name : List.of("first", "second")) {
        Path copy = dir.resolve("up-w2/" + name);
        Path file = Files.writeString(dir.resolve("up-w1/" + name), name);
        cluster.awaitThat("the copy", () -> Files.exists(copy));
        Files.delete(file);
        cluster.awaitThat("the deletion", () -> trash(member).contains(name));
      }

      assertThat(member.runCtl("directories", "trash", "--empty").exitCode()).isEqualTo(64);
      assertThat(member.runCtl("directories", "trash", "up", "", "--empty").exitCode())
          .isEqualTo(64);
      assertThat(member.runCtl("directories", "trash", "up", "first", "--empty").stdout())
          .isEqualTo("up: 1 file deleted from the trash\n");
      assertThat(trash(member)).contains("second").doesNotContain("first");
      assertThat(member.readDaemonLog()).contains("requested to empty the trash at \"first\"");

      member.runCtl("directories", "trash", "up", "--empty", "--yes").assertSuccess();
      assertThat(trash(member)).startsWith("No files");
    }
  }

  private static String trash(TestClusterMember member) {
    return member.runCtl("directories", "trash").assertSuccess().stdout();
  }
}
