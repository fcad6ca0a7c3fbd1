package io.ssyncd.system.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that file sets recover from common operating mistakes without losing an edit or leaving
 * members on different versions.
 */
@Tag("files")
@ExtendWith(ShowsLogsOnFailure.class)
class FileSetRecoveryTest {
  private static final int REFUSED = 65;

  @TempDir static Path dir;
  private static FileSetTestCluster sets;
  private static List<TestClusterMember> members;

  @BeforeAll
  static void start() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    sets = FileSetTestCluster.start(dir);
    members = sets.cluster.members();
    sets.edit(members.get(0), "main", "first");
    sets.edit(members.get(0), "kept", "as it was");
    sets.publish(members.get(0)).assertSuccess();
    sets.awaitEverywhere("main", "first");
  }

  @AfterAll
  static void stop() throws Exception {
    if (sets != null) {
      sets.close();
    }
  }

  /**
   * Deployments with {@code rsync --delete} or {@code git clean} delete the {@code .ssyncd}
   * directory.
   */
  @Test
  void editIsPublishedAfterDeploymentDeletesTheMetadataDirectory() throws Exception {
    TestClusterMember author = members.get(0);
    ExternalCommand.run(
            List.of("rm", "-r", sets.fileSetDirectory(author).resolve(".ssyncd").toString()))
        .assertSuccess();
    sets.edit(author, "main", "deployed");
    assertThat(sets.awaitEverywhere("main", "deployed")).containsKey("kept");
  }

  @ParameterizedTest
  @ValueSource(strings = {"rm -r \"$0\"", "truncate -s 20 \"$0\"/*.pack"})
  void rollbackWorksAfterAllMembersLoseTheirStoredFileContents(String loss) throws Exception {
    TestClusterMember author = members.get(0);
    sets.edit(author, "main", "good");
    sets.awaitEverywhere("main", "good");
    for (TestClusterMember member : members) {
      Path blobs = member.dataDirectory().resolve("files/blobs");
      ExternalCommand.run(List.of("sh", "-c", loss + " || " + loss, blobs.toString()))
          .assertSuccess();
    }
    sets.scriptControl(members.get(1)).setFlag("fails");
    sets.edit(author, "main", "bad");
    sets.cluster.awaitThat("it is taken back", () -> sets.readFile(author, "main").equals("good"));
    sets.scriptControl(members.get(1)).clearFlag("fails");

    sets.edit(author, "main", "better");
    assertThat(sets.awaitEverywhere("main", "better")).containsKey("kept");
  }

  /**
   * The member that reverted its edit must not treat its old files as an edit of the new version.
   */
  @Test
  void editRevertedOnOneMemberCanLaterBePublishedByAnother() throws Exception {
    TestClusterMember first = members.get(0);
    sets.edit(first, "main", "before");
    sets.awaitEverywhere("main", "before");
    sets.scriptControl(members.get(2)).setFlag("refuses");
    sets.edit(first, "main", "wanted");
    sets.cluster.awaitThat("it is refused", () -> first.hasWarning("files-unpublished"));
    sets.edit(first, "main", "before");
    sets.cluster.awaitThat("it is undone", () -> !first.hasWarning("files-unpublished"));
    sets.scriptControl(members.get(2)).clearFlag("refuses");

    sets.edit(members.get(1), "main", "wanted");
    sets.awaitEverywhere("main", "wanted");
    assertThat(
            FileSetTestCluster.parseJsonOutput(sets.publish(first).assertSuccess())
                .path("result")
                .asText())
        .isEqualTo("unchanged");
    assertThat(members).allMatch(member -> sets.readFile(member, "main").equals("wanted"));
  }

  @Test
  void publishingFromAnotherDirectoryReplacesRejectedEdit() throws Exception {
    TestClusterMember author = members.get(0);
    sets.edit(author, "main", "right");
    sets.awaitEverywhere("main", "right");
    sets.scriptControl(members.get(2)).setFlag("refuses");
    sets.edit(author, "main", "wrong");
    sets.cluster.awaitThat("it is refused", () -> author.hasWarning("files-unpublished"));
    sets.scriptControl(members.get(2)).clearFlag("refuses");
    Path copy = Files.createDirectory(dir.resolve("copy"));
    Files.writeString(copy.resolve("main"), "right");
    Files.writeString(copy.resolve("kept"), "as it was");

    sets.publish(author, "--from", copy.toString()).assertSuccess();

    sets.awaitEverywhere("main", "right");
    sets.cluster.awaitThat("nothing is left", () -> !author.hasWarning("files-unpublished"));
  }

  @Test
  void allMembersRollBackIfOneCannotReplaceAnImmutableFile() throws Exception {
    TestClusterMember author = members.get(0);
    sets.edit(author, "main", "changeable");
    sets.awaitEverywhere("main", "changeable");
    Path from = Files.createDirectory(dir.resolve("from"));
    Files.writeString(from.resolve("main"), "for all");
    Files.writeString(from.resolve("kept"), "as it was");
    String file = sets.fileSetDirectory(members.get(1)).resolve("main").toString();
    assumeTrue(
        ExternalCommand.run(List.of("chattr", "+i", file)).exitCode() == 0, "ext4 has such a flag");
    ExternalCommand.ExitCodeAndOutput back;
    try {
      back = sets.publish(author, "--from", from.toString());
    } finally {
      ExternalCommand.run(List.of("chattr", "-i", file)).assertSuccess();
    }
    assertThat(back.exitCode()).as("%s", back).isEqualTo(REFUSED);
    assertThat(back.stdout()).contains("\"back\"", "lb2");
    sets.awaitEverywhere("main", "changeable");
  }
}
