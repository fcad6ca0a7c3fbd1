package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.ListeningSockets;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.SimulatedDatasetHost;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests members that store no dataset: a daemon without a {@code data} section, and a witness. */
@Tag("datasets")
@ExtendWith(ShowsLogsOnFailure.class)
class MemberWithoutDatasetsTest {
  @TempDir Path dir;

  @Test
  void datasetReplicationStaysOffWhenNotConfigured() throws IOException {
    Path classes = dir.resolve("classes");
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1")
            .enableTls()
            .setEnvironmentVariable("SSYNCD_JAVA_OPTS", "-Xlog:class+load:file=" + classes);
    try (DaemonCluster cluster = spec.build()) {
      TestClusterMember member = cluster.start().awaitLeader();
      assertThat(member.sendRequest(ControlSocketClient.newRequest("reload")).exitCode()).isZero();
      assertThat(ListeningSockets.of(member.daemonProcess().pid()))
          .containsExactly("tcp " + member.raftHostAndPort());
      member.stop();
      assertThat(Files.readAllLines(classes))
          .anyMatch(line -> line.contains(" io.ssyncd.daemon."))
          .filteredOn(
              line -> line.contains(" io.ssyncd.data.") || line.contains(" io.ssyncd.files."))
          .isEmpty();
    }
  }

  @Test
  void removingTheSectionHaltsNoMember() throws IOException {
    SimulatedDatasetHost.unavailableReason().ifPresent(Assumptions::abort);
    try (DatasetTestCluster data = new DatasetTestCluster(dir, BtrfsDisk::new, "lb1", "lb2", "w")) {
      DaemonCluster cluster = data.cluster;
      data.startWithDataset();
      data.awaitAllWritesReplicated();
      TestClusterMember leader = data.awaitServing();
      TestClusterMember standby = data.otherBalancer(leader);
      for (TestClusterMember member : List.of(cluster.member("w"), standby)) {
        removeSectionAndRestart(member);
        cluster.awaitReplicatedStateConvergence();
      }
      cluster.awaitThat(
          "the standby is not ready",
          () -> cluster.statuses().toString().contains("missing from data.sets on this member"));
      data.write("index", 1000);
      data.retryUntilSuccess(leader, DatasetTestCluster.datasetRequest("data-snapshot"));
      leader.runCtl("digest").assertSuccess();

      removeSectionAndRestart(leader);
      cluster.awaitLeader();
      cluster.awaitReplicatedStateConvergence();
      cluster.awaitThat("status exits with 0", () -> leader.runCtl("status").exitCode() == 0);
      leader.runCtl("digest").assertSuccess();
      String backup = dir.resolve("backup").toString();
      standby.runCtl("snapshot", "save", backup).assertSuccess();
      assertThat(standby.runCtl("snapshot", "show", backup).stdout()).contains("datasets");
      assertThat(ListeningSockets.of(standby.daemonProcess().pid()))
          .noneMatch(at -> at.endsWith(":7778"));
    }
  }

  private static void removeSectionAndRestart(TestClusterMember member) throws IOException {
    member.kill();
    String config = Files.readString(member.configFile());
    Files.writeString(member.configFile(), config.replaceAll("(?m)^ssyncd\\.data[ .].*$", ""));
    member.start();
  }

  @Test
  void witnessEnablesFailoverWithoutHoldingAReplica() throws IOException {
    SimulatedDatasetHost.unavailableReason().ifPresent(Assumptions::abort);
    try (DatasetTestCluster data = new DatasetTestCluster(dir, BtrfsDisk::new, "lb1", "lb2", "w")) {
      data.startWithDataset();
      data.awaitAllWritesReplicated();
      TestClusterMember oldLeader = data.awaitServing();
      data.kill(oldLeader);
      data.write("index", 1000);
      oldLeader.start();
      data.awaitAllWritesReplicated();

      TestClusterMember witness = data.cluster.member("w");
      assertThat(DatasetTestCluster.status(oldLeader).path("copies")).hasSize(1);
      assertThat(data.disk(witness).runShell("ls -A").assertSuccess().stdout()).isEmpty();
      assertThat(ListeningSockets.of(witness.daemonProcess().pid()))
          .noneMatch(at -> at.endsWith(":7778"));
    }
  }
}
