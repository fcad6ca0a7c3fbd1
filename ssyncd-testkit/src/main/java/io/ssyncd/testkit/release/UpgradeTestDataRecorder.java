package io.ssyncd.testkit.release;

import static io.ssyncd.testkit.ControlSocketClient.newRequest;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Runs a release's daemons and records what they store, for {@code scripts/record-baseline}.
 *
 * <p>Every kind of state changes both before and after a Raft snapshot, so a later release must
 * read the state from both the Raft snapshot and log entries.
 *
 * <p>The output is two files:
 *
 * <ul>
 *   <li>{@code stored.tgz} holds the members' files and a backup from {@code ssyncdctl snapshot
 *       save}.
 *   <li>{@code expected.json} holds the contents that the release reported.
 * </ul>
 */
public final class UpgradeTestDataRecorder {
  private static final ObjectMapper JSON = new ObjectMapper();

  /**
   * The address of an xt_recent entry that is purged after {@code ssyncdctl snapshot save} has run.
   * The entry is therefore in the saved file, but not in the cluster's final state.
   */
  private static final String PURGED_ADDRESS = "192.0.2.99";

  private final ReleaseTestbed testbed;
  private final DaemonCluster cluster;
  private final FileSetWorkload fileSet;
  private final DatasetWorkload dataset;
  private final SharedDirectoryWorkload sharedDirectory;
  private final List<Workload> workloads = new ArrayList<>();
  private int round;

  private UpgradeTestDataRecorder(ReleaseTestbed testbed) {
    this.testbed = testbed;
    cluster = testbed.cluster();
    fileSet = new FileSetWorkload(testbed);
    dataset = new DatasetWorkload(testbed);
    testbed.recordStores().forEach(store -> workloads.add(new RecordWorkload(cluster, store)));
    sharedDirectory = new SharedDirectoryWorkload(testbed);
    workloads.addAll(List.of(sharedDirectory, new OverrideWorkload(testbed), fileSet, dataset));
  }

  /**
   * Records the data that a release stores, for later compatibility tests. The arguments are the
   * directory of the distribution and the output directory.
   */
  public static void main(String[] args) throws IOException, InterruptedException {
    for (OptionalReplicationFeature feature : OptionalReplicationFeature.values()) {
      if (feature.findMissingPrerequisite().isPresent()) {
        System.err.println(
            "cannot record " + feature + ": " + feature.findMissingPrerequisite().get());
        System.exit(69);
      }
    }
    System.setProperty(UnpackedDistribution.PROPERTY, args[0]);
    Path output = Path.of(args[1]);
    Path directory = Files.createTempDirectory("baseline");
    Path stored = Files.createDirectory(directory.resolve("stored"));
    try (ReleaseTestbed testbed =
        ReleaseTestbed.create(directory, Set.of(OptionalReplicationFeature.values()))) {
      JsonNode expected =
          new UpgradeTestDataRecorder(testbed).recordTestData(stored.resolve("saved.table"));
      testbed.moveDataOfAllMembersTo(stored);
      Files.writeString(output.resolve("expected.json"), expected.toPrettyString() + "\n");
    }
    String archive = output.resolve("stored.tgz").toString();
    // The POSIX format keeps the nanoseconds of modification times, which a directory's index
    // holds. Some files have their checksum in an extended attribute. The log's reserve is only
    // empty space, 576 MiB for each member.
    ExternalCommand.run(
            List.of(
                "tar",
                "--format=posix",
                "--sparse",
                "--xattrs",
                "--exclude=log/reserve/*",
                "-czf",
                archive,
                "-C",
                stored.toString(),
                "."))
        .assertSuccess();
    ExternalCommand.run(List.of("rm", "-r", directory.toString())).assertSuccess();
  }

  private JsonNode recordTestData(Path snapshotFile) {
    ObjectNode expected = JSON.createObjectNode();
    cluster.startPounds().start();
    transferLeadershipAndRunWorkloads("lb1");
    TestClusterMember leader = transferLeadershipAndRunWorkloads("lb2");

    addXtRecentEntryToBePurged(leader);
    awaitEqualStickTables(leader);
    expected.set("savedRecords", fetchRecordsWithoutVolatileFields(leader));
    expected.set("savedOverrides", describeOverrides(leader));
    expected.set("savedFileVersions", ControlSocketRequests.fetchFileSetVersions(leader));
    leader.runCtl("snapshot", "save", snapshotFile.toString()).assertSuccess();
    // Purge an entry to force log compaction: the purge command makes every member take a Raft
    // snapshot and discard the earlier log entries.
    leader.runCtl("purge", "--address", PURGED_ADDRESS, "--yes").assertSuccess();

    transferLeadershipAndRunWorkloads("lb3");
    leader = transferLeadershipAndRunWorkloads("lb1");

    expected.set("stickTables", JSON.valueToTree(awaitEqualStickTables(leader)));
    expected.set("records", fetchRecordsWithoutVolatileFields(leader));
    expected.set("overrides", describeOverrides(leader));
    expected.set("sharedFiles", JSON.valueToTree(sharedDirectory.expectedFiles()));
    expected.set("fileVersions", ControlSocketRequests.fetchFileSetVersions(leader));
    expected.set("fileTrees", JSON.valueToTree(fileSet.expectedTreesByVersion()));
    expected.set(
        "generations", ControlSocketRequests.fetchDatasetStatus(leader).path("generations"));
    expected.set("datasetTrees", JSON.valueToTree(dataset.expectedTreesBySnapshot()));
    // Run the digest command only as a barrier: it commits a log entry and waits for all members,
    // so every member's Raft log then contains all earlier changes.
    ControlSocketRequests.sendExpectingSuccess(leader, newRequest("digest"));
    JsonNode status = cluster.awaitReplicatedStateConvergence();
    expected.set("clusterIdentity", status.required("clusterIdentity"));
    expected.set("digest", status.path("digest"));
    expected.set("sessions", status.path("sessions"));
    // Kill the daemons, because a graceful stop would hand over leadership and the dataset, and so
    // change the recorded state.
    cluster.killAll();
    return expected;
  }

  private JsonNode describeOverrides(TestClusterMember member) {
    ObjectNode overrides = JSON.createObjectNode();
    overrides.putArray("items").addAll(ControlSocketRequests.fetchOverrides(member));
    return overrides.set(
        "haproxy", JSON.valueToTree(OverrideWorkload.readFromHaproxy(testbed, member)));
  }

  private TestClusterMember transferLeadershipAndRunWorkloads(String leaderName) {
    TestClusterMember leader = cluster.member(leaderName);
    testbed.transferLeadershipTo(leader);
    round++;
    workloads.forEach(workload -> workload.applyChangeAndAwaitCommit(leader, round));
    cluster.awaitReplicatedStateConvergence();
    workloads.forEach(workload -> workload.verifyAcknowledgedChangesAreOnAllMembers(leader));
    return leader;
  }

  /**
   * Waits until the counters in the leader's HAProxy have reached every other HAProxy, which proves
   * that they are committed. Returns the entries that never expire.
   */
  private Map<String, String> awaitEqualStickTables(TestClusterMember leader) {
    StickTableRecordStore tables = testbed.stickTables().orElseThrow();
    Map<String, String> entries = tables.readPermanentEntries(leader);
    cluster.awaitThat(
        "every HAProxy holds " + entries,
        () ->
            cluster.members().stream().map(tables::readPermanentEntries).allMatch(entries::equals));
    return entries;
  }

  private void addXtRecentEntryToBePurged(TestClusterMember leader) {
    for (LocalRecordStore store : testbed.recordStores()) {
      if (store instanceof RecentTableRecordStore recent) {
        String line =
            recent.simulateClientPackets(
                leader, RecentTableRecordStore.IPV4_TABLE, PURGED_ADDRESS, 1);
        cluster.awaitThat(
            leader.name() + " commits " + line,
            () ->
                ControlSocketRequests.fetchReplicatedRecords(leader, recent.recordKind()).stream()
                    .map(recent::formatRecord)
                    .anyMatch(line::equals));
      }
    }
  }

  /**
   * Returns the member's replicated records, without the fields that depend on the process or on
   * the current time.
   */
  private ArrayNode fetchRecordsWithoutVolatileFields(TestClusterMember member) {
    ArrayNode records = JSON.createArrayNode();
    for (LocalRecordStore store : testbed.recordStores()) {
      for (JsonNode item :
          ControlSocketRequests.fetchReplicatedRecords(member, store.recordKind())) {
        records.add(((ObjectNode) item).remove(List.of("name", "text")));
      }
    }
    return records;
  }
}
