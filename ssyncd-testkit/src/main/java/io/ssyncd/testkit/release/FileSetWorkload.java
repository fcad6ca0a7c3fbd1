package io.ssyncd.testkit.release;

import static io.ssyncd.testkit.ControlSocketClient.newRequest;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.TestClusterMember;
import java.util.Collections;
import java.util.NavigableMap;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * A test workload that edits a replicated directory (a file set) on the leader and publishes each
 * edit as a new version.
 */
final class FileSetWorkload implements Workload {
  private final ReleaseTestbed testbed;
  private final NavigableMap<Long, SortedMap<String, String>> versions = new TreeMap<>();

  FileSetWorkload(ReleaseTestbed testbed) {
    this.testbed = testbed;
  }

  /**
   * Returns the expected {@linkplain DirectoryTreeLister file listing} of each published version of
   * the file set, by version number.
   */
  SortedMap<Long, SortedMap<String, String>> expectedTreesByVersion() {
    return Collections.unmodifiableSortedMap(versions);
  }

  @Override
  public void applyChangeAndAwaitCommit(TestClusterMember leader, int round) {
    TestDirectoryEditor.editTestFilesForRound(testbed.fileSetDirectory(leader), round);
    SortedMap<String, String> tree =
        DirectoryTreeLister.describeFilesByPath(testbed.fileSetDirectory(leader));
    publish(leader, newRequest("files-write").put("note", "round " + round), tree);
  }

  /** The rollback is published as a new version. */
  void rollBackFileSetToFirstVersion(TestClusterMember leader) {
    long first = versions.firstKey();
    publish(
        leader, newRequest("files-restore").put("number", first), versions.firstEntry().getValue());
  }

  private void publish(
      TestClusterMember leader, ObjectNode request, SortedMap<String, String> expectedFiles) {
    JsonNode version =
        ControlSocketRequests.sendExpectingSuccess(
                leader, request.put("set", ReleaseTestbed.FILE_SET))
            .result();
    assertThat(version.path("result").asText()).as("result of %s", request).isEqualTo("live");
    versions.put(version.path("number").asLong(), expectedFiles);
  }

  @Override
  public void verifyAcknowledgedChangesAreOnAllMembers(TestClusterMember leader) {
    testbed.awaitFileSetVersionInstalled(versions.lastKey());
    for (TestClusterMember member : testbed.cluster().members()) {
      assertThat(DirectoryTreeLister.describeFilesByPath(testbed.fileSetDirectory(member)))
          .as("file set on %s", member.name())
          .isEqualTo(versions.lastEntry().getValue());
      assertThat(ControlSocketRequests.fetchFileSetVersions(member))
          .as("file history on %s", member.name())
          .map(version -> version.path("number").asLong())
          .containsExactlyElementsOf(versions.descendingKeySet());
    }
  }

  @Override
  public String summary() {
    return versions.size() + " file versions";
  }
}
