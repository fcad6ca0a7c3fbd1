package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the dataset commands and planned leadership handovers. */
abstract class DatasetHandoverScenarios extends DatasetScenarioFixture {
  @Test
  void snapshotCommandCreatesNoNewSnapshotOfUnchangedDataset() {
    TestClusterMember standby = data.otherBalancer(data.awaitServing());
    Set<String> names = new HashSet<>();
    for (int i = 0; i < 3; i++) {
      names.add(
          data.retryUntilSuccess(standby, DatasetTestCluster.datasetRequest("data-snapshot"))
              .path("generation")
              .asText());
    }
    assertThat(names.stream().map(name -> name.substring(0, name.indexOf('-'))))
        .as("epochs of %s", names)
        .doesNotHaveDuplicates();
  }

  @Test
  void ssyncdctlCreatesDatasetSnapshotAndCopiesItToAStandby() throws IOException {
    TestClusterMember standby = putStandbyInMaintenance();
    data.write(nextFileName(), SMALL_FILE_BYTES);
    runCtlWithRetry(standby, "data", "snapshot", DatasetTestDisk.SET);
    JsonNode pulled =
        new ObjectMapper()
            .readTree(runCtlWithRetry(standby, "-o", "json", "data", "pull", DatasetTestDisk.SET));
    assertThat(data.disk(standby).generationContents(pulled.path("generation").asText()))
        .isEqualTo(data.expectedContents());
    assertThat(standby.runCtl("data").stdout()).contains(DatasetTestDisk.SET, "lb1", "lb2", "lb3");
    assertThat(standby.runCtl("data", "start", DatasetTestDisk.SET).exitCode()).isNotZero();
    data.setMaintenanceMode(standby, "off");
    data.awaitAllWritesReplicated();
  }

  @Test
  void manualLeadershipTransferLosesNoDatasetWrites() throws IOException {
    long before = totalPulledBytes();
    assertHandoverLosesNoWrites(old -> data.transferLeadershipTo(data.otherBalancer(old)));
    assertThat(totalPulledBytes() - before).isLessThan(DatasetTestCluster.INITIAL_FILE_BYTES);
  }

  @Test
  void drainingTheLeaderLosesNoDatasetWrites() throws IOException {
    assertHandoverLosesNoWrites(
        old -> {
          data.retryUntilSuccess(old, ControlSocketClient.newRequest("drain"));
          assertThat(old.daemonProcess().awaitExit()).isZero();
        });
  }

  @Test
  void gracefulLeaderShutdownLosesNoWrites() throws IOException {
    assertHandoverLosesNoWrites(TestClusterMember::stop);
  }

  /**
   * Performs a handover and asserts that no write is lost, including a final write that the
   * application makes while the hook stops it.
   */
  private void assertHandoverLosesNoWrites(Consumer<TestClusterMember> how) throws IOException {
    String last = nextFileName();
    Files.writeString(data.flagFile("last-words"), last);
    data.write(nextFileName(), SMALL_FILE_BYTES);
    how.accept(data.awaitServing());
    cluster.awaitThat(
        "the program has ended", () -> Files.exists(data.flagFile("written").resolve(last)));
    Files.delete(data.flagFile("last-words"));
    data.awaitServing();
    cluster.start();
    data.awaitAllWritesReplicated();
    assertThat(data.dropPreservedCopies()).isEmpty();
  }

  @Test
  void formerLeaderPreservesDataWrittenAfterHandover() throws IOException {
    data.write("open", SMALL_FILE_BYTES);
    TestClusterMember old = data.awaitServing();
    DatasetTestDisk disk = data.disk(old);
    try (FileChannel open =
        FileChannel.open(
            disk.host.toPathOutsideMountNamespace(disk.livePath().resolve("open")),
            StandardOpenOption.APPEND)) {
      data.setMaintenanceMode(old, "on");
      assertThat(data.awaitServing()).isNotSameAs(old);
      cluster.awaitThat("it warns", () -> old.hasWarning("data-busy"));
      open.write(StandardCharsets.UTF_8.encode("too late"));
      open.force(true);
    }
    data.awaitAllWritesReplicated();
    cluster.awaitThat(
        "it is set aside", () -> old.hasWarning("data-aside") && !old.hasWarning("data-busy"));
    Set<String> late = data.dropPreservedCopies();
    late.removeAll(data.expectedContents());
    assertThat(late).singleElement().asString().endsWith("./open");
    data.setMaintenanceMode(old, "off");
  }

  @Test
  void wipedMemberDoesNotServeDatasetUntilItHasAReplica() throws IOException {
    TestClusterMember wiped = putStandbyInMaintenance();
    data.kill(wiped);
    wiped.deleteDataDirectory();
    data.disk(wiped).destroyReplicas();
    data.disk(wiped).create();
    Files.createFile(data.flagFile(wiped, "broken"));
    wiped.start();
    cluster.awaitThat("it cannot pull", () -> wiped.hasWarning("data-failed"));

    TestClusterMember third = forceFailoverTo(wiped);
    data.setMaintenanceMode(third, "off");
    assertThat(data.awaitServing()).isSameAs(third);
    assertThat(data.disk(third).liveContents()).isEqualTo(data.expectedContents());

    Files.delete(data.flagFile(wiped, "broken"));
    cluster.start();
    data.retryUntilSuccess(wiped, DatasetTestCluster.datasetRequest("data-pull"));
    data.awaitAllWritesReplicated();
    assertThat(data.dropPreservedCopies()).isSubsetOf(data.expectedContents());
  }

  /**
   * Kills the serving member to make {@code successor} the leader, because a switch would be
   * refused. Returns the third member, which is left in maintenance mode.
   */
  private TestClusterMember forceFailoverTo(TestClusterMember successor) throws IOException {
    TestClusterMember live = data.awaitServing();
    TestClusterMember third =
        cluster.members().stream()
            .filter(each -> each != live && each != successor)
            .findFirst()
            .orElseThrow();
    data.setMaintenanceMode(third, "on");
    data.kill(live);
    data.setMaintenanceMode(successor, "off");
    cluster.awaitThat("it leads", () -> leads(successor));
    return third;
  }

  private static boolean leads(TestClusterMember member) {
    return member.status().filter(s -> s.path("role").asText().equals("leader")).isPresent();
  }

  @Tag("soak")
  @Test
  void newLeaderWithStaleDatasetFetchesLatestSnapshotFromAnotherMember() throws IOException {
    TestClusterMember behind = putStandbyInMaintenance();
    Files.createFile(data.flagFile(behind, "broken"));
    data.write(nextFileName(), LARGE_FILE_BYTES);
    awaitNewestGenerationOnThirdMember(behind);
    TestClusterMember third = forceFailoverTo(behind);
    Files.delete(data.flagFile(behind, "broken"));
    data.awaitAllWritesReplicated();
    data.setMaintenanceMode(third, "off");
    cluster.start();
    data.awaitAllWritesReplicated();
    assertThat(data.dropPreservedCopies()).isSubsetOf(data.expectedContents());
  }

  @Tag("soak")
  @Test
  void leaderThatCannotCatchUpHandsOverToAnUpToDateMember() throws IOException {
    TestClusterMember behind = putStandbyInMaintenance();
    Files.createFile(data.flagFile(behind, "broken"));
    data.write(nextFileName(), LARGE_FILE_BYTES);
    awaitNewestGenerationOnThirdMember(behind);
    data.setMaintenanceMode(forceFailoverTo(behind), "off");
    assertThat(data.disk(data.awaitServing()).liveContents()).isEqualTo(data.expectedContents());
    Files.delete(data.flagFile(behind, "broken"));
    cluster.start();
    data.awaitAllWritesReplicated();
    assertThat(data.dropPreservedCopies()).isSubsetOf(data.expectedContents());
  }

  /**
   * Two standbys are killed at different snapshots. The one that is further behind returns first,
   * when a still newer snapshot exists, and becomes the leader.
   */
  @Test
  void standbyCatchesUpIncrementallyAlthoughTheNewLeaderSkippedItsSnapshot() throws IOException {
    TestClusterMember live = data.awaitServing();
    List<TestClusterMember> standbys =
        cluster.members().stream().filter(each -> each != live).toList();
    TestClusterMember successor = standbys.get(0);
    TestClusterMember absent = standbys.get(1);
    data.kill(successor);
    data.write(nextFileName(), SMALL_FILE_BYTES);
    data.retryUntilSuccess(live, DatasetTestCluster.datasetRequest("data-snapshot"));
    data.retryUntilSuccess(absent, DatasetTestCluster.datasetRequest("data-pull"));
    data.kill(absent);
    cluster.awaitThat("the leader has stepped down", () -> !leads(live));
    // The hook has stopped the simulated application, but the dataset is still writable.
    String late = nextFileName();
    DatasetTestDisk disk = data.disk(live);
    Files.writeString(disk.host.toPathOutsideMountNamespace(disk.livePath().resolve(late)), late);
    Files.writeString(data.flagFile("written").resolve(late), late);

    successor.start();
    data.retryUntilSuccess(live, DatasetTestCluster.datasetRequest("data-snapshot"));
    data.retryUntilSuccess(successor, DatasetTestCluster.datasetRequest("data-pull"));
    data.transferLeadershipTo(successor);
    absent.start();

    data.awaitAllWritesReplicated();
    assertThat(data.dropPreservedCopies()).isEmpty();
    assertThat(DatasetTestCluster.pulledBytes(absent))
        .isLessThan(DatasetTestCluster.INITIAL_FILE_BYTES);
  }

  @Tag("soak")
  @Test
  void rapidLeadershipTransfersLoseNoWrites() {
    for (int i = 0; i < 12; i++) {
      if (i % 4 == 0) {
        data.write(nextFileName(), LARGE_FILE_BYTES);
      }
      TestClusterMember successor = cluster.members().get(i % 3);
      Future<?> switched = DatasetTestCluster.requestLeadershipAsync(successor);
      cluster.awaitThat("it leads", () -> switched.isDone() || leads(successor));
    }
    data.awaitAllWritesReplicated();
    assertThat(data.dropPreservedCopies()).isEmpty();
  }
}
