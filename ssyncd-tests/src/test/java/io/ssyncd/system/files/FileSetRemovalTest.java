package io.ssyncd.system.files;

import static io.ssyncd.system.files.FileSetTestCluster.SET;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests members without a {@code files} section in a cluster that has used file sets. */
@Tag("files")
@ExtendWith(ShowsLogsOnFailure.class)
class FileSetRemovalTest {
  private static final List<String> MEMBERS = List.of("lb1", "lb2", "w");

  @TempDir Path dir;

  @BeforeAll
  static void requireNamespaces() {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
  }

  @Test
  void removingTheSectionHaltsNoMember() throws Exception {
    try (FileSetTestCluster files = FileSetTestCluster.startWithoutVip(dir, MEMBERS)) {
      DaemonCluster cluster = files.cluster;
      publish(files, "first");
      removeSectionAndRestart(cluster.member("w"));
      removeSectionAndRestart(cluster.member("lb2"));
      publishUnderLeaderWithoutSection(files);

      removeSectionAndRestart(cluster.member("lb1"));
      awaitHealthyAndEqual(cluster);
      assertThat(files.readFile(cluster.member("lb1"), "main")).isEqualTo("second");

      // A restore makes every member load the state from a Raft snapshot.
      String backup = dir.resolve("backup").toString();
      cluster.member("lb2").runCtl("snapshot", "save", backup).assertSuccess();
      cluster.killAll();
      for (TestClusterMember member : cluster.members()) {
        String config = member.configFile().toString();
        member.runCtl("snapshot", "restore", backup, "--new-cluster", "-c", config).assertSuccess();
      }
      cluster.start();
      awaitHealthyAndEqual(cluster);
      for (TestClusterMember member : cluster.members()) {
        String threads = "grep -hs . /proc/%d/task/*/comm".formatted(member.daemonProcess().pid());
        assertThat(ExternalCommand.run(List.of("sh", "-c", threads)).stdout())
            .isNotEmpty()
            .doesNotContain("files");
      }
    }
  }

  @Test
  @Tag("compatibility")
  @Timeout(value = 15, unit = TimeUnit.MINUTES)
  void memberWithoutSectionLeadsMembersOfThePreviousRelease() throws Exception {
    assumeTrue(Files.exists(Path.of("../.git")), "building a release needs the Git history");
    UnpackedDistribution previous = UnpackedDistribution.release("1.3.0");
    try (FileSetTestCluster files =
        FileSetTestCluster.startMixed(dir, MEMBERS, previous, List.of("lb1", "w"))) {
      publish(files, "first");
      removeSectionAndRestart(files.cluster.member("lb2"));
      publishUnderLeaderWithoutSection(files);
    }
  }

  private static void publish(FileSetTestCluster files, String text) throws IOException {
    TestClusterMember author = files.cluster.member("lb1");
    files.edit(author, "main", text);
    files.cluster.awaitThat("it is published", () -> files.publish(author).exitCode() == 0);
  }

  private static void publishUnderLeaderWithoutSection(FileSetTestCluster files)
      throws IOException {
    DaemonCluster cluster = files.cluster;
    TestClusterMember bare = cluster.member("lb2");
    cluster.awaitThat(
        "lb2 is not ready",
        () -> cluster.statuses().toString().contains("missing from files.sets on this member"));
    // Otherwise lb2 would hand the leadership back to the member that is ready.
    TestClusterMember author = cluster.member("lb1");
    cluster.awaitThat(
        "lb1 is in maintenance",
        () -> author.runCtl("maintenance", "on", "--force").exitCode() == 0);
    cluster.awaitThat(
        "lb2 leads", () -> bare.runCtl("switch", "master", "--force").exitCode() == 0);
    publish(files, "second");
    assertThat(files.awaitLeader()).isSameAs(bare);
    assertThat(files.readFile(bare, "main")).isEqualTo("first");
    bare.runCtl("digest").assertSuccess();
    author.runCtl("maintenance", "off").assertSuccess();
  }

  private static void removeSectionAndRestart(TestClusterMember member) throws IOException {
    member.stop();
    String config = Files.readString(member.configFile());
    String without = config.replaceFirst("ssyncd\\.files\\.sets\\." + SET + " \\{[^}]*}", "");
    assertThat(without).doesNotContain("ssyncd.files");
    Files.writeString(member.configFile(), without);
    member.start();
  }

  private static void awaitHealthyAndEqual(DaemonCluster cluster) {
    TestClusterMember leader = cluster.awaitLeader();
    cluster.awaitThat("status exits with 0", () -> leader.runCtl("status").exitCode() == 0);
    leader.runCtl("digest").assertSuccess();
  }
}
