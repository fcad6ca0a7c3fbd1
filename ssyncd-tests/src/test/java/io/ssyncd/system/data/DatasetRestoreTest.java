package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.SimulatedDatasetHost;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests a dataset in a cluster that was formed from a backup that is older than the data. */
@Tag("datasets")
@ExtendWith(ShowsLogsOnFailure.class)
@Timeout(value = 6, unit = TimeUnit.MINUTES)
class DatasetRestoreTest {
  @TempDir Path dir;

  @ParameterizedTest
  @ValueSource(strings = {"btrfs", "zfs"})
  void changesNoDataUntilTheOperatorStartsFromAStandbysReplica(String fileSystem)
      throws IOException {
    SimulatedDatasetHost.unavailableReason().ifPresent(Assumptions::abort);
    try (DatasetTestCluster data =
        new DatasetTestCluster(
            dir, fileSystem.equals("zfs") ? ZfsDisk::new : BtrfsDisk::new, "lb1", "lb2", "lb3")) {
      DaemonCluster cluster = data.cluster;
      cluster
          .members()
          .forEach(
              each ->
                  each.replaceInConfigFile("min-free = 0 %", "min-free = 0 %, keep.seconds = 16"));
      data.startWithDataset();
      data.write("in-the-backup", 10_000);
      data.awaitAllWritesReplicated();
      String listed = DatasetTestCluster.status(data.awaitServing()).path("generation").asText();
      String backup = dir.resolve("backup").toString();
      cluster.member("lb1").runCtl("snapshot", "save", backup).assertSuccess();
      data.write("newer-than-the-backup", 10_000);
      data.awaitAllWritesReplicated();
      TestClusterMember late = data.awaitServing();
      List<TestClusterMember> standbys = data.balancers().stream().filter(m -> m != late).toList();
      TestClusterMember survivor = standbys.get(0);
      TestClusterMember reinstalled = standbys.get(1);
      String newest = DatasetTestCluster.status(late).path("generation").asText();
      for (TestClusterMember member : List.of(survivor, reinstalled, late)) {
        data.kill(member);
      }
      data.disk(late).runShell("echo late > www/never-replicated").assertSuccess();
      Set<String> onLateMember = data.disk(late).liveContents();
      late.deleteDataDirectory();
      reinstalled.deleteDataDirectory();
      data.disk(reinstalled).destroyReplicas();

      for (TestClusterMember member : standbys) {
        String config = member.configFile().toString();
        member.runCtl("snapshot", "restore", backup, "--new-cluster", "-c", config).assertSuccess();
        member.start();
      }
      cluster.awaitLeader();
      late.start();
      cluster.awaitLeader();
      data.transferLeadershipTo(reinstalled);
      assertThat(reinstalled.runCtl("data", "start", DatasetTestDisk.SET).exitCode())
          .as("a start without data")
          .isEqualTo(65);
      data.transferLeadershipTo(survivor);

      for (TestClusterMember member : cluster.members()) {
        assertThat(member.hasWarning("data-not-started")).isTrue();
        assertThat(member.status().orElseThrow().toString()).contains("restored from a backup");
      }
      assertThat(data.disk(late).liveContents()).isEqualTo(onLateMember);
      assertThat(data.disk(survivor).generationContents(newest)).isEqualTo(data.expectedContents());

      survivor.runCtl("data", "start", DatasetTestDisk.SET).assertSuccess();

      if (fileSystem.equals("zfs")) {
        assertThat(data.disk(survivor).runShell("zfs list -H -t snapshot -o name").stdout())
            .contains("tank/www@ssyncd-" + listed + "\n");
      } else {
        cluster.awaitThat(
            "the survivor's earlier snapshots are in a preserved copy",
            () -> !DatasetTestCluster.preservedCopyNames(survivor).isEmpty());
      }
      data.awaitAllWritesReplicated();
      cluster.awaitThat(
          "the late member reports its preserved copies",
          () -> !DatasetTestCluster.preservedCopyNames(late).isEmpty());
      assertThat(data.dropPreservedCopies()).containsAll(onLateMember);
      data.transferLeadershipTo(late);
      data.write("after-the-restore", 10_000);
      data.awaitAllWritesReplicated();
    }
  }
}
