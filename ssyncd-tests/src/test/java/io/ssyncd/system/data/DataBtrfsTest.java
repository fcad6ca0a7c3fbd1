package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the dataset fault scenarios on the running kernel's btrfs. */
@Tag("datasets")
class DataBtrfsTest extends DatasetFaultScenarios {
  @Override
  DatasetTestDisk disk(Path dir) {
    return new BtrfsDisk(dir);
  }

  @Test
  void leaderWarnsWhenSnapshottingDatasetWithNestedSubvolume() {
    TestClusterMember live = data.awaitServing();
    data.disk(live).runShell("btrfs subvolume create www/nested").assertSuccess();
    data.retryUntilSuccess(live, DatasetTestCluster.datasetRequest("data-snapshot"));
    assertThat(live.hasWarning("data-nested")).isTrue();
    data.disk(live).runShell("btrfs subvolume delete www/nested").assertSuccess();
    data.awaitAllWritesReplicated();
  }

  @Test
  void refusesHandoverWhenANestedSubvolumeIsNotReplicated() {
    TestClusterMember live = data.awaitServing();
    data.disk(live).runShell("btrfs subvolume create www/nested").assertSuccess();

    assertThat(data.otherBalancer(live).runCtl("switch", "master").exitCode()).isEqualTo(75);

    assertThat(live.hasWarning("data-nested")).isTrue();
    assertThat(data.awaitServing()).isSameAs(live);
    data.disk(live).runShell("btrfs subvolume delete www/nested").assertSuccess();
    data.awaitAllWritesReplicated();
  }

  @Test
  void standbysAreNotReadyIfLeadersDatasetContainsAMountPoint() {
    TestClusterMember live = data.awaitServing();
    data.disk(live).runShell("mount --mkdir -t tmpfs none www/mounted").assertSuccess();
    data.retryUntilSuccess(live, DatasetTestCluster.datasetRequest("data-snapshot"));

    assertThat(live.runCtl("status").stdout()).contains("www/mounted");
    awaitOnEveryMember("lacks the subvolumes or mounts");

    data.disk(live).runShell("umount www/mounted; rmdir www/mounted").assertSuccess();
    data.awaitAllWritesReplicated();
  }

  @Test
  void standbyWarnsIfAnotherFileSystemOccupiesDatasetPath() {
    TestClusterMember standby = data.otherBalancer(data.awaitServing());
    data.disk(standby)
        .runShell("mount --mkdir -t tmpfs none www; echo own > www/file")
        .assertSuccess();
    data.retryUntilSuccess(standby, DatasetTestCluster.datasetRequest("data-pull"));

    awaitOnEveryMember("would fail to go live");
    assertThat(standby.hasWarning("data-stray")).isTrue();

    data.disk(standby).runShell("umount www; rmdir www").assertSuccess();
    data.retryUntilSuccess(standby, DatasetTestCluster.datasetRequest("data-pull"));
    cluster.awaitThat("the warning ends", () -> !standby.hasWarning("data-failed"));
    data.awaitAllWritesReplicated();
  }

  /**
   * Only the first leader's snapshots have the append-only flag, which makes incremental receives
   * fail on that member.
   */
  @Test
  void appendOnlyFileDoesNotBlockReplicationToTheFormerLeader() throws IOException {
    TestClusterMember first = data.awaitServing();
    String file = nextFileName();
    data.write(file, SMALL_FILE_BYTES);
    data.disk(first).runShell("chattr +a www/" + file).assertSuccess();
    TestClusterMember second = data.otherBalancer(first);
    data.transferLeadershipTo(second);
    data.awaitAllWritesReplicated();
    long before = DatasetTestCluster.pulledBytes(first);

    data.write(file, 2 * SMALL_FILE_BYTES);

    data.awaitAllWritesReplicated();
    assertThat(DatasetTestCluster.pulledBytes(first) - before)
        .isGreaterThan(DatasetTestCluster.INITIAL_FILE_BYTES);
  }

  private void awaitOnEveryMember(String reason) {
    for (TestClusterMember member : cluster.members()) {
      cluster.awaitThat(
          member.name() + " reports: " + reason,
          () ->
              member
                  .status()
                  .filter(its -> its.path("warnings").toString().contains(reason))
                  .isPresent());
    }
  }

  /**
   * The Raft log still lists the replica as up to date, and the dataset does not change during this
   * test.
   */
  @Test
  void statusReportsReplicaAsMissingWhenItsDiskIsUnavailable() {
    TestClusterMember live = data.awaitServing();
    TestClusterMember odd = data.otherBalancer(live);
    String mount = data.disk(odd).host.mountPoint().toString();
    data.disk(odd).host.run("mount", "-t", "tmpfs", "none", mount).assertSuccess();
    assertThat(DatasetTestCluster.tryRequest(odd, DatasetTestCluster.datasetRequest("data-pull")))
        .isEmpty();

    JsonNode copy =
        cluster.await(
            "the leader says that it has none",
            () ->
                Optional.of(DatasetTestCluster.replicaStatus(DatasetTestCluster.status(live), odd))
                    .filter(its -> its.path("state").asText().equals("none")));
    assertThat(copy.hasNonNull("ageSeconds")).isFalse();

    data.disk(odd).host.run("umount", mount).assertSuccess();
    data.awaitAllWritesReplicated();
  }
}
