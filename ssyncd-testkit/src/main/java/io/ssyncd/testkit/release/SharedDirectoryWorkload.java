package io.ssyncd.testkit.release;

import static io.ssyncd.testkit.ControlSocketClient.newRequest;

import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import java.util.Objects;
import java.util.SortedMap;

/**
 * A test workload that edits a shared directory on all members, including one whose daemon is
 * stopped. Each member edits its own subdirectory, so no conflict may arise.
 */
final class SharedDirectoryWorkload implements Workload {
  /** A file that the first round creates and the third round deletes. */
  private static final String DELETED_FILE = "lb1/keys/1.key";

  private final ReleaseTestbed testbed;

  /** Receives the same edits as the members, but no daemon touches it. */
  private final Path model;

  private String deletedFile = "";
  private int edits;

  SharedDirectoryWorkload(ReleaseTestbed testbed) {
    this.testbed = testbed;
    model = testbed.cluster().members().get(0).directory().resolveSibling("shared.expected");
  }

  SortedMap<String, String> expectedFiles() {
    return DirectoryTreeLister.describeFilesByPath(model);
  }

  /** Does not wait, because a shared directory acknowledges nothing. */
  @Override
  public void applyChangeAndAwaitCommit(TestClusterMember leader, int round) {
    for (TestClusterMember member : testbed.cluster().members()) {
      TestDirectoryEditor.editTestFilesForRound(model.resolve(member.name()), round);
      TestDirectoryEditor.editTestFilesForRound(
          testbed.sharedDirectory(member).resolve(member.name()), round);
      edits++;
    }
    if (round == 1) {
      deletedFile = Objects.requireNonNull(expectedFiles().get(DELETED_FILE));
    }
  }

  @Override
  public void verifyAcknowledgedChangesAreOnAllMembers(TestClusterMember leader) {
    testbed.awaitSharedFiles(expectedFiles());
    ControlSocketRequests.sendExpectingSuccess(leader, newRequest("directories-verify"));
  }

  /**
   * Restores a file from the trash, and waits until all members have it. This ends the workload.
   */
  void restoreDeletedFile(TestClusterMember member) {
    ControlSocketRequests.sendExpectingSuccess(
        member, newRequest("directories-restore").put("path", DELETED_FILE));
    SortedMap<String, String> files = expectedFiles();
    files.put(DELETED_FILE, deletedFile);
    testbed.awaitSharedFiles(files);
  }

  @Override
  public String summary() {
    return edits + " edits of the shared directory";
  }
}
