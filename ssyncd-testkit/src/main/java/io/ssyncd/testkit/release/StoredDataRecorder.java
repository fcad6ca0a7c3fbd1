package io.ssyncd.testkit.release;

import static io.ssyncd.testkit.ControlCall.request;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.Command;
import io.ssyncd.testkit.Distribution;
import io.ssyncd.testkit.Member;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * Runs a release's daemons and records what they store, for {@code scripts/record-baseline}.
 *
 * <p>Every kind of state changes both before and after a Raft snapshot, so a later release must
 * read it from the snapshot and from log entries. The output is {@code stored.tgz}, with the
 * members' files and a saved table, and {@code expected.json}, with the contents that the release
 * reported.
 */
public final class StoredDataRecorder {
  private static final ObjectMapper JSON = new ObjectMapper();

  /**
   * The address of an xt_recent entry that is in the saved snapshot file but is purged from the
   * cluster afterwards.
   */
  private static final String PURGED_ADDRESS = "192.0.2.99";

  private final Testbed testbed;
  private final Cluster cluster;
  private final FileSetWorkload fileSet;
  private final DatasetWorkload dataset;
  private final List<Workload> workloads = new ArrayList<>();
  private int round;

  private StoredDataRecorder(Testbed testbed) {
    this.testbed = testbed;
    cluster = testbed.cluster();
    fileSet = new FileSetWorkload(testbed);
    dataset = new DatasetWorkload(testbed);
    testbed.stores().forEach(store -> workloads.add(new RecordWorkload(cluster, store)));
    workloads.addAll(List.of(fileSet, dataset));
  }

  /**
   * Records the baseline of a release. The arguments are the directory of the distribution and the
   * output directory.
   */
  public static void main(String[] args) throws IOException, InterruptedException {
    for (Feature feature : Feature.values()) {
      if (feature.obstacle().isPresent()) {
        System.err.println("cannot record " + feature + ": " + feature.obstacle().get());
        System.exit(69);
      }
    }
    System.setProperty(Distribution.PROPERTY, args[0]);
    Path output = Path.of(args[1]);
    Path directory = Files.createTempDirectory("baseline");
    Path stored = Files.createDirectory(directory.resolve("stored"));
    try (Testbed testbed = Testbed.create(directory, Set.of(Feature.values()))) {
      JsonNode expected = new StoredDataRecorder(testbed).run(stored.resolve("saved.table"));
      testbed.saveTo(stored);
      Files.writeString(output.resolve("expected.json"), expected.toPrettyString() + "\n");
    }
    String archive = output.resolve("stored.tgz").toString();
    Command.run(List.of("tar", "--sparse", "-czf", archive, "-C", stored.toString(), ".")).ok();
    Command.run(List.of("rm", "-r", directory.toString())).ok();
  }

  private JsonNode run(Path savedTable) {
    ObjectNode expected = JSON.createObjectNode();
    cluster.startPounds().start();
    changeAll("lb1");
    Member leader = changeAll("lb2");

    addEntryToPurge(leader);
    expected.set("savedRecords", records(leader));
    leader.ctl("snapshot", "save", savedTable.toString()).ok();
    // A purge makes every member take a Raft snapshot and drop the log before it.
    leader.ctl("purge", "--address", PURGED_ADDRESS, "--yes").ok();

    changeAll("lb3");
    leader = changeAll("lb1");

    expected.set("records", records(leader));
    expected.set("fileVersions", Requests.fileVersions(leader));
    expected.set("fileTrees", JSON.valueToTree(fileSet.versions()));
    expected.set("generations", Requests.dataset(leader).path("generations"));
    expected.set("datasetTrees", JSON.valueToTree(dataset.generations()));
    // Commits an entry and waits for all members, so that all logs hold the recorded state.
    Requests.require(leader, request("digest"));
    JsonNode status = cluster.awaitEqual();
    expected.set("digest", status.path("digest"));
    expected.set("sessions", status.path("sessions"));
    // A graceful stop would hand over leadership and the dataset, and so change the state again.
    cluster.killAll();
    return expected;
  }

  private Member changeAll(String leaderName) {
    Member leader = cluster.member(leaderName);
    testbed.lead(leader);
    round++;
    workloads.forEach(workload -> workload.change(leader, round));
    cluster.awaitEqual();
    workloads.forEach(workload -> workload.verify(leader));
    return leader;
  }

  private void addEntryToPurge(Member leader) {
    for (RecordStore store : testbed.stores()) {
      if (store instanceof RecentStore recent) {
        String line = recent.hit(leader, RecentStore.IPV4_TABLE, PURGED_ADDRESS, 1);
        cluster.awaitThat(
            leader.name() + " commits " + line,
            () ->
                Requests.records(leader, recent.kind()).stream()
                    .map(recent::line)
                    .anyMatch(line::equals));
      }
    }
  }

  /**
   * Returns the member's replicated records, without the fields that depend on the process or on
   * the current time.
   */
  private ArrayNode records(Member member) {
    ArrayNode records = JSON.createArrayNode();
    for (RecordStore store : testbed.stores()) {
      for (JsonNode item : Requests.records(member, store.kind())) {
        records.add(((ObjectNode) item).remove(List.of("name", "text")));
      }
    }
    return records;
  }
}
