package io.ssyncd.system.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.Farms;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tries to upgrade a real cluster of release 1.2.0, which has sessions and a shared directory. */
@Tag("compatibility")
@Timeout(value = 15, unit = TimeUnit.MINUTES)
class OutdatedMemberTest {
  private static final String FARM = "f1";
  private static final String WARNING = "release-too-old";

  @TempDir Path dir;
  private UnpackedDistribution outdated;
  private DaemonCluster cluster;
  private TestClusterMember lb1;
  private TestClusterMember lb2;
  private TestClusterMember lb3;
  private int sessions;

  @BeforeEach
  void startOutdatedCluster() throws IOException {
    assumeTrue(Files.exists(Path.of("../.git")), "building a release needs the Git history");
    outdated = UnpackedDistribution.release("1.2.0");
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .enableTls()
            .addFarm(FARM, Farms.LONG_TTL)
            .addConfigLine("data.port = 7778");
    for (String name : List.of("lb1", "lb2", "lb3")) {
      spec.addMemberConfigLine(
          name,
          "directories.sets.uploads { path = \"%s\", min-free = 0 %% }"
              .formatted(Files.createDirectories(tree(name))));
    }
    cluster = spec.build();
    lb1 = cluster.member("lb1");
    lb2 = cluster.member("lb2");
    lb3 = cluster.member("lb3");
    cluster.members().forEach(member -> member.setInstalledDistribution(outdated));
    cluster.startPounds().start();
    addSessions();
    upload("lb1", "first", "lb2", "lb3");
  }

  @AfterEach
  void stop() {
    if (cluster != null) {
      cluster.close();
    }
  }

  @Test
  void upgradedMemberRefusesToStartAndCanBeDowngraded() throws IOException {
    lb3.stop();
    String before = describeFilesOf(lb3);
    lb3.setInstalledDistribution(UnpackedDistribution.currentBuild());

    assertThat(lb3.start().daemonProcess().awaitExit()).isEqualTo(78);
    assertThat(lb3.readDaemonLog())
        .contains("The release on lb1 and lb2 is older than 1.3.0")
        .contains("upgrade all members to 1.3.0 first")
        .contains("add the keepalived guard, stop all daemons and upgrade them together");
    assertThat(describeFilesOf(lb3)).isEqualTo(before);
    addSessions();

    lb3.setInstalledDistribution(outdated);
    lb3.start();
    addSessions();
    upload("lb3", "second", "lb1", "lb2");
  }

  @Test
  void startWithoutAQuorumDoesNotEndTheRefusal() {
    cluster.members().forEach(TestClusterMember::stop);
    lb3.setInstalledDistribution(UnpackedDistribution.currentBuild());
    lb3.start();
    cluster.awaitThat("the missing quorum", () -> lb3.hasWarning("no-quorum"));
    lb3.stop();
    lb1.start();
    lb2.start();
    cluster.awaitLeader();

    assertThat(lb3.start().daemonProcess().awaitExit()).isEqualTo(78);
  }

  @Test
  void upgradedMembersRejectAForgottenOneUntilItIsUpgraded() throws IOException {
    cluster.members().forEach(TestClusterMember::stop);
    for (TestClusterMember member : List.of(lb1, lb2)) {
      member.setInstalledDistribution(UnpackedDistribution.currentBuild());
      member.start();
    }
    addSessions();

    lb3.start();
    cluster.awaitThat("the warnings", () -> lb1.hasWarning(WARNING) && lb2.hasWarning(WARNING));
    cluster.awaitThat(
        "the reason in the old member's log",
        () -> lb3.readDaemonLog().contains("lb3 must be upgraded"));
    Files.writeString(tree("lb3").resolve("from-lb3"), "from-lb3");
    lb2.kill();
    lb2.start();
    cluster.awaitThat("the warning after a restart", () -> lb2.hasWarning(WARNING));
    upload("lb1", "second", "lb2");
    assertThat(tree("lb3").resolve("second")).doesNotExist();
    assertThat(tree("lb1").resolve("from-lb3")).doesNotExist();
    assertThat(lb3.status().orElseThrow().path("quorum").asBoolean()).isFalse();

    lb3.stop();
    addSessions();
    lb3.setInstalledDistribution(UnpackedDistribution.currentBuild());
    lb3.start();
    addSessions();
    awaitFile("second", "lb3");
    awaitFile("from-lb3", "lb1", "lb2");
    assertThat(cluster.members()).noneMatch(member -> member.hasWarning(WARNING));
  }

  private void addSessions() {
    cluster.awaitLeader().pound(FARM).simulateClientRequests("s" + sessions + "-", 5);
    sessions += 5;
    cluster.awaitSessionCount(FARM, sessions);
  }

  private Path tree(String member) {
    return dir.resolve("tree-" + member);
  }

  private void upload(String member, String file, String... receivers) throws IOException {
    Files.writeString(tree(member).resolve(file), file);
    awaitFile(file, receivers);
  }

  private void awaitFile(String file, String... members) {
    for (String member : members) {
      cluster.awaitThat(file + " on " + member, () -> Files.exists(tree(member).resolve(file)));
    }
  }

  /** Lists every entry with its change time, which any write, rename or chmod moves. */
  private String describeFilesOf(TestClusterMember member) {
    return ExternalCommand.run(
            List.of(
                "find",
                member.dataDirectory().toString(),
                tree(member.name()).toString(),
                "-printf",
                "%p %s %C@\\n"))
        .assertSuccess()
        .stdout();
  }
}
