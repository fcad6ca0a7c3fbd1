package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Checks that dataset replicas catch up after daemons are killed or disks fill up. These tests run
 * separately from the others; see pom.xml.
 */
@Tag("datasets")
abstract class DatasetFaultScenarios extends DatasetScenarioFixture {
  @Test
  void changesReplicateAutomaticallyAndIncrementally() throws IOException {
    long before = totalPulledBytes();
    data.write("index", SMALL_FILE_BYTES);
    data.write(nextFileName(), LARGE_FILE_BYTES);
    cluster.awaitThat(
        "a copy has them",
        () -> {
          TestClusterMember other = data.otherBalancer(data.awaitServing());
          String newest = DatasetTestCluster.status(other).path("generation").asText();
          return data.disk(other).generationContents(newest).equals(data.expectedContents());
        });
    data.write("index", SMALL_FILE_BYTES);
    data.awaitAllWritesReplicated();
    assertThat(totalPulledBytes() - before)
        .isBetween(2L * LARGE_FILE_BYTES, (long) DatasetTestCluster.INITIAL_FILE_BYTES);
  }

  @Test
  void killedLeaderCatchesUpIncrementallyAfterRestart() throws IOException {
    TestClusterMember old = data.awaitServing();
    data.kill(old);
    data.awaitAllWritesReplicated();
    data.write(nextFileName(), LARGE_FILE_BYTES);
    data.awaitAllWritesReplicated();
    Map<TestClusterMember, Long> ages = new HashMap<>();
    for (TestClusterMember member : cluster.runningMembers()) {
      JsonNode away =
          cluster.await(
              member.name() + " says that it is away and behind",
              () ->
                  Optional.of(
                          DatasetTestCluster.replicaStatus(DatasetTestCluster.status(member), old))
                      .filter(copy -> !copy.path("reachable").asBoolean())
                      .filter(copy -> copy.path("state").asText().equals("behind")));
      assertThat(away.path("bytesBehind").asLong()).isPositive();
      ages.put(member, away.path("ageSeconds").asLong());
    }
    ages.forEach(
        (member, age) ->
            cluster.awaitThat(
                "its copy grows older",
                () ->
                    DatasetTestCluster.replicaStatus(DatasetTestCluster.status(member), old)
                            .path("ageSeconds")
                            .asLong()
                        > age));

    old.start();
    data.awaitAllWritesReplicated();
    assertThat(DatasetTestCluster.pulledBytes(old))
        .isBetween((long) LARGE_FILE_BYTES, (long) DatasetTestCluster.INITIAL_FILE_BYTES);
    // A snapshot left uncommitted by the kill becomes a preserved copy, even if it equals the
    // previous snapshot.
    assertThat(data.dropPreservedCopies()).isSubsetOf(data.expectedContents());
  }

  @Test
  void formerLeaderKeepsUnreplicatedWritesInAPreservedCopy() throws IOException {
    TestClusterMember old = killServingMember();
    data.disk(old)
        .runShell("echo alone | tee www/index >www/child/alone; sync www/index www/child/alone")
        .assertSuccess();
    Set<String> alone = data.disk(old).liveContents();
    data.write("index", SMALL_FILE_BYTES);

    old.start();
    data.awaitAllWritesReplicated();
    cluster.awaitThat("it warns", () -> old.hasWarning("data-aside"));
    assertThat(DatasetTestCluster.pulledBytes(old))
        .isLessThan(DatasetTestCluster.INITIAL_FILE_BYTES);
    assertThat(DatasetTestCluster.preservedCopyNames(old))
        .singleElement()
        .asString()
        .startsWith("www.lost-");
    String name = DatasetTestCluster.preservedCopyNames(old).get(0);
    assertThat(runCtlWithRetry(old, "data", "drop", name, "--dry-run")).contains(name);
    assertThat(data.disk(old).preservedCopyContents(name)).isEqualTo(alone);
    runCtlWithRetry(old, "data", "drop", name);
    cluster.awaitThat("it warns no more", () -> !old.hasWarning("data-aside"));
    data.awaitAllWritesReplicated();
  }

  /**
   * Kills the member on which the dataset is live. Restarts it and retries if it had just stepped
   * down.
   */
  private TestClusterMember killServingMember() throws IOException {
    while (true) {
      TestClusterMember live = data.awaitServing();
      data.kill(live);
      if (data.disk(live).liveContents().equals(data.expectedContents())) {
        return live;
      }
      live.start();
    }
  }

  @Test
  void standbyWithFullDiskKeepsItsReplicaAndDoesNotBlockOthers() {
    TestClusterMember full = putStandbyInMaintenance();
    DatasetTestDisk disk = data.disk(full);
    Set<String> before = data.expectedContents();
    disk.runShell("for i in 1 2 3; do cat /dev/zero >>ballast || sync ballast; done");
    data.write("large", 3 * DatasetTestCluster.INITIAL_FILE_BYTES);
    Future<?> unused = data.requestSnapshotAsync();
    cluster.awaitThat("it warns", () -> full.hasWarning("data-full"));
    awaitNewestGenerationOnThirdMember(full);
    JsonNode copy = DatasetTestCluster.replicaStatus(DatasetTestCluster.status(full), full);
    assertThat(copy.path("state").asText()).isEqualTo("behind");

    // ZFS needs free space to read the replica, so suspend the daemon to keep it from using the
    // freed space first.
    full.suspend();
    disk.runShell(": >ballast; sync ballast; rm ballast").assertSuccess();
    disk.reclaimFreeSpace();
    cluster.awaitThat(
        "its copy is whole",
        () -> disk.generationContents(copy.path("holds").asText()).equals(before));
    full.resume();
    data.retryUntilSuccess(full, DatasetTestCluster.datasetRequest("data-pull"));
    data.awaitAllWritesReplicated();
    cluster.awaitThat("it warns no more", () -> !full.hasWarning("data-full"));
    data.setMaintenanceMode(full, "off");
    data.write("large", 0);
    data.awaitAllWritesReplicated();
  }

  @ParameterizedTest
  @CsvSource({"AFTER,SNAPSHOT", "AMID,SEND", "AMID,RECEIVE", "AFTER,GO_LIVE", "AFTER,STEP_DOWN"})
  void crashDuringReplicationOrHandoverLosesNoData(String moment, DatasetTestDisk.Step step)
      throws IOException {
    Set<String> copied = data.expectedContents();
    TestClusterMember successor = data.otherBalancer(data.awaitServing());
    Files.writeString(
        data.flagFile("trap"), moment + " " + data.disk(successor).commandPattern(step) + "\n");
    if (step == DatasetTestDisk.Step.GO_LIVE || step == DatasetTestDisk.Step.STEP_DOWN) {
      Files.writeString(data.flagFile("last-words"), nextFileName());
      while (Files.exists(data.flagFile("trap"))) {
        Future<?> switched = DatasetTestCluster.requestLeadershipAsync(successor);
        cluster.awaitThat(
            "leadership moves", () -> switched.isDone() || !Files.exists(data.flagFile("trap")));
      }
      Files.delete(data.flagFile("last-words"));
    } else {
      data.write(nextFileName(), LARGE_FILE_BYTES);
      Future<?> unused = data.requestSnapshotAsync();
    }
    TestClusterMember victim =
        cluster.await("a daemon is " + moment + " " + step, data::memberWithBlockedCommand);
    data.kill(victim);
    data.write(nextFileName(), SMALL_FILE_BYTES);
    victim.start();

    Set<String> live = data.awaitReplicasInSync();
    assertThat(live).containsAll(copied);
    Set<String> missing = new HashSet<>(data.expectedContents());
    missing.removeAll(live);
    assertThat(missing).as("what is not live is set aside").isSubsetOf(data.dropPreservedCopies());
    for (String line : missing) {
      data.removeExpectedFile(line);
    }
    assertThat(live).isEqualTo(data.expectedContents());
    cluster.awaitThat(
        "no step fails",
        () -> cluster.members().stream().noneMatch(each -> each.hasWarning("data-failed")));
  }

  @Tag("soak")
  @ParameterizedTest
  @CsvSource({
    "BEFORE,SNAPSHOT",
    "AFTER,SEND",
    "BEFORE,RECEIVE",
    "AFTER,RECEIVE",
    "BEFORE,GO_LIVE",
    "BEFORE,STEP_DOWN"
  })
  void crashBetweenReplicationOrHandoverStepsLosesNoData(String moment, DatasetTestDisk.Step step)
      throws IOException {
    crashDuringReplicationOrHandoverLosesNoData(moment, step);
  }

  @Tag("soak")
  @Test
  void memberCatchesUpIncrementallyEvenIfTheSnapshotsItMissedWerePruned() throws IOException {
    TestClusterMember away = data.otherBalancer(data.awaitServing());
    data.kill(away);
    for (int i = 0; i < 5; i++) {
      data.write(nextFileName(), SMALL_FILE_BYTES);
      data.awaitAllWritesReplicated();
    }
    data.transferLeadershipTo(data.otherBalancer(data.awaitServing()));
    data.write(nextFileName(), SMALL_FILE_BYTES);
    data.transferLeadershipTo(away.start());
    data.awaitAllWritesReplicated();
    assertThat(DatasetTestCluster.pulledBytes(away))
        .isLessThan(DatasetTestCluster.INITIAL_FILE_BYTES);
    assertThat(data.dropPreservedCopies()).isEmpty();
  }

  @Tag("soak")
  @Test
  void replicationResumesIncrementallyAfterAllDaemonsAreKilled() throws IOException {
    for (TestClusterMember member : cluster.members()) {
      data.kill(member);
    }
    cluster.start();
    data.write(nextFileName(), SMALL_FILE_BYTES);
    data.awaitAllWritesReplicated();
    assertThat(totalPulledBytes()).isLessThan(DatasetTestCluster.INITIAL_FILE_BYTES);
    assertThat(data.dropPreservedCopies()).isSubsetOf(data.expectedContents());
  }

  @Tag("soak")
  @Test
  void resumedFormerLeaderDoesNotOverwriteNewerData() {
    TestClusterMember old = data.awaitServing();
    old.suspend();
    data.write("index", SMALL_FILE_BYTES);
    data.disk(old).runShell("echo alone >www/index; sync www/index");
    Set<String> alone = data.disk(old).liveContents();
    old.resume();
    data.awaitAllWritesReplicated();
    assertThat(data.dropPreservedCopies()).isEqualTo(alone);
  }
}
