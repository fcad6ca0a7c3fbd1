package io.ssyncd.testkit.release;

import static io.ssyncd.testkit.ControlSocketClient.newRequest;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.TestClusterMember;
import java.time.Instant;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SortedMap;

/**
 * A test workload that edits the files of the replicated dataset on the leader, and takes a file
 * system snapshot (a generation) after each change.
 */
final class DatasetWorkload implements Workload {
  private final ReleaseTestbed testbed;
  private final Map<String, SortedMap<String, String>> generations = new LinkedHashMap<>();
  private String newest = "";
  private long newestEpochSecond;

  DatasetWorkload(ReleaseTestbed testbed) {
    this.testbed = testbed;
  }

  /**
   * Returns the expected {@linkplain DirectoryTreeLister file listing} of each dataset snapshot, by
   * snapshot name, oldest first.
   */
  Map<String, SortedMap<String, String>> expectedTreesBySnapshot() {
    return Collections.unmodifiableMap(generations);
  }

  @Override
  public void applyChangeAndAwaitCommit(TestClusterMember leader, int round) {
    boolean first = generations.isEmpty();
    if (first) {
      testbed.createDataset(leader);
    } else {
      testbed.awaitDatasetWritable(leader);
    }
    TestDirectoryEditor.editTestFilesForRound(testbed.datasetDirectory(leader), round);
    // Wait for the next second before taking a snapshot. The retention policy keeps only one
    // dataset snapshot per second, so it would otherwise delete the previous snapshot.
    testbed
        .cluster()
        .awaitThat("the next second", () -> Instant.now().getEpochSecond() > newestEpochSecond);
    newest =
        ControlSocketRequests.sendExpectingSuccess(
                leader,
                newRequest(first ? "data-start" : "data-snapshot")
                    .put("set", ReleaseTestbed.DATASET))
            .result()
            .path("generation")
            .asText();
    newestEpochSecond = Instant.now().getEpochSecond();
    assertThat(generations).as("generations before this change").doesNotContainKey(newest);
    generations.put(
        newest, DirectoryTreeLister.describeFilesByPath(testbed.datasetDirectory(leader)));
  }

  @Override
  public void verifyAcknowledgedChangesAreOnAllMembers(TestClusterMember leader) {
    testbed.awaitDatasetSnapshotReplicated(leader, newest);
    assertThat(DirectoryTreeLister.describeFilesByPath(testbed.datasetDirectory(leader)))
        .as("live dataset on %s", leader.name())
        .isEqualTo(generations.get(newest));
    for (TestClusterMember member : testbed.cluster().members()) {
      assertThat(
              ControlSocketRequests.fetchDatasetStatus(member)
                  .path("generations")
                  .findValuesAsText("name"))
          .as("catalogue on %s", member.name())
          .containsExactlyElementsOf(generations.keySet());
      // Each member must have the newest dataset snapshot on disk. It may lack earlier snapshots,
      // because a member that was down receives only the newest of those that it missed.
      assertThat(testbed.listFilesOfDatasetSnapshots(member, generations.keySet()))
          .as("generations on the disk of %s", member.name())
          .containsKey(newest)
          .allSatisfy((name, tree) -> assertThat(tree).isEqualTo(generations.get(name)));
      assertThat(ControlSocketRequests.fetchDatasetStatus(member).path("aside"))
          .as("data that %s has set aside", member.name())
          .isEmpty();
    }
  }

  @Override
  public String summary() {
    return generations.size() + " generations";
  }
}
