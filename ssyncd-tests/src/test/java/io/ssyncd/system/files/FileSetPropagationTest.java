package io.ssyncd.system.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.SortedMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests which changes in a file set's directory are replicated to the other members, and which are
 * ignored or rejected.
 */
@Tag("files")
@ExtendWith(ShowsLogsOnFailure.class)
class FileSetPropagationTest {
  private static final int REFUSED = 65;
  private static final int EXIT_TEMPORARY_FAILURE = 75;
  private static final int MANY = 4_000;

  @TempDir static Path dir;
  private static FileSetTestCluster sets;
  private static List<TestClusterMember> members;

  @BeforeAll
  static void start() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    sets = FileSetTestCluster.start(dir);
    members = sets.cluster.members();
    sets.edit(members.get(0), "main", "first");
    sets.publish(members.get(0), "--note", "first").assertSuccess();
    sets.awaitEverywhere("main", "first");
  }

  @AfterAll
  static void stop() throws Exception {
    if (sets != null) {
      sets.close();
    }
  }

  /**
   * Returns the newest version in the file set's history, even if that version was rejected or
   * rolled back.
   */
  private static JsonNode newestVersion() {
    JsonNode history =
        FileSetTestCluster.parseJsonOutput(
            members.get(0).runCtl("-o", "json", "files", "history", FileSetTestCluster.SET));
    return history.path("versions").path(0);
  }

  /**
   * If a member republished the files that it received, the history would have more versions than
   * edits.
   */
  @Test
  void editOnAnyMemberReplicatesToAllAndIsNotRepublished() throws Exception {
    for (TestClusterMember author : members) {
      JsonNode before = newestVersion();
      String text = "edited on " + author.name();
      sets.edit(author, "main", text);
      sets.awaitEverywhere("main", text);
      assertThat(newestVersion().path("author").asText()).isEqualTo(author.name());
      assertThat(newestVersion().path("base")).isEqualTo(before.path("number"));
    }
  }

  @Test
  void replicatesOwnersModesAndSymlinksButIgnoresTimestampChanges() throws Exception {
    TestClusterMember author = members.get(1);
    Path keys = Files.createDirectory(sets.fileSetDirectory(author).resolve("keys"));
    Path key = Files.writeString(keys.resolve("shop.pem"), "secret");
    Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-r-----"));
    Files.setPosixFilePermissions(keys, PosixFilePermissions.fromString("rwxr-x---"));
    ExternalCommand.run(List.of("chown", "nobody:daemon", key.toString())).assertSuccess();
    Files.createSymbolicLink(
        sets.fileSetDirectory(author).resolve("link"), Path.of("keys/shop.pem"));
    sets.edit(author, "main", "with keys");

    SortedMap<String, String> tree = sets.awaitEverywhere("main", "with keys");

    assertThat(tree.get("keys/shop.pem")).endsWith(" rw-r----- nobody daemon");
    assertThat(tree.get("keys")).startsWith("directory rwxr-x---");
    assertThat(tree).containsEntry("link", "-> keys/shop.pem");
    JsonNode before = newestVersion();
    ExternalCommand.run(List.of("touch", key.toString())).assertSuccess();
    assertThat(
            FileSetTestCluster.parseJsonOutput(sets.publish(author).assertSuccess())
                .path("result")
                .asText())
        .isEqualTo("unchanged");
    assertThat(newestVersion()).isEqualTo(before);
  }

  @Test
  void replicatesFileDeletionButKeepsEditorBackupFiles() throws Exception {
    TestClusterMember author = members.get(2);
    sets.edit(author, "short-lived", "x");
    sets.awaitEverywhere("short-lived", "x");
    Path own =
        Files.writeString(
            sets.fileSetDirectory(members.get(0)).resolve("noted.swp~"), "an editor's");
    Files.delete(sets.fileSetDirectory(author).resolve("short-lived"));
    sets.edit(author, "main", "without it");

    assertThat(sets.awaitEverywhereIgnoring("noted.swp~", "main", "without it"))
        .doesNotContainKey("short-lived");
    assertThat(own).exists();
    Files.delete(own);
  }

  /**
   * HAProxy configurations refer to certificates by absolute path, so the check command must see
   * the new files at those paths.
   */
  @Test
  void checkCommandSeesNewFilesAtTheirFinalPaths() throws Exception {
    TestClusterMember author = members.get(0);
    Files.writeString(sets.fileSetDirectory(author).resolve("new"), "the right one");
    sets.edit(author, "names", sets.path().resolve("new").toString());
    sets.awaitEverywhere("new", "the right one");

    JsonNode before = newestVersion();
    Path elsewhere = Files.createDirectory(dir.resolve("elsewhere"));
    Files.writeString(elsewhere.resolve("main"), "x");
    Files.writeString(elsewhere.resolve("names"), sets.path().resolve("none").toString());
    ExternalCommand.ExitCodeAndOutput refused =
        sets.publish(author, "--force", "--from", elsewhere.toString());
    assertThat(refused.exitCode()).isEqualTo(REFUSED);
    assertThat(refused.stdout()).contains("it names nothing right");
    assertThat(newestVersion()).as("its own host refused it").isEqualTo(before);
    assertThat(sets.readFile(author, "new")).isEqualTo("the right one");
  }

  @Test
  void fileOpenForWritingIsPublishedOnlyAfterItIsClosed() throws Exception {
    TestClusterMember author = members.get(0);
    Path file = sets.fileSetDirectory(author).resolve("slow");
    Path go = dir.resolve("go");
    Process writer =
        new ProcessBuilder(
                "sh",
                "-c",
                "exec 3>\"$1\"; printf half >&3; while [ ! -e \"$2\" ]; do sleep 0.02; done;"
                    + " printf ' and half' >&3",
                "sh",
                file.toString(),
                go.toString())
            .start();
    try {
      sets.cluster.awaitThat("half is written", () -> sets.readFile(author, "slow").equals("half"));
      ExternalCommand.ExitCodeAndOutput now = sets.publish(author);
      assertThat(now.exitCode()).as("%s", now).isEqualTo(EXIT_TEMPORARY_FAILURE);
      assertThat(now.stdout()).contains("slow");
      assertThat(members.subList(1, 3))
          .noneMatch(other -> sets.readFile(other, "slow").equals("half"));
    } finally {
      Files.createFile(go);
      writer.waitFor();
    }
    sets.awaitEverywhere("slow", "half and half");
  }

  /**
   * The kernel queues at most 16,384 inotify events, and Java queues at most 512 for each
   * directory.
   */
  @Test
  void noChangeIsLostWhenTheInotifyQueueOverflows() throws Exception {
    TestClusterMember author = members.get(1);
    Path many = Files.createDirectory(sets.fileSetDirectory(author).resolve("many"));
    sets.edit(author, "main", "before the flood");
    // The daemon now watches the new directory. Suspend the daemon so that its event queue
    // overflows.
    sets.awaitEverywhere("main", "before the flood");
    author.suspend();
    try {
      for (String text : List.of("1", "2", "3")) {
        for (int i = 0; i < MANY; i++) {
          Files.writeString(many.resolve("f" + i), text);
        }
      }
      for (int i = 0; i < MANY; i += 2) {
        Files.delete(many.resolve("f" + i));
      }
    } finally {
      author.resume();
    }
    sets.edit(author, "main", "after the flood");

    SortedMap<String, String> tree = sets.awaitEverywhere("main", "after the flood");

    assertThat(tree.keySet().stream().filter(file -> file.startsWith("many/"))).hasSize(MANY / 2);
    assertThat(tree).isEqualTo(DirectoryTreeReader.read(sets.fileSetDirectory(author)));
  }

  @Test
  void publishCommandRejectsEscapingSymlinksAndUnknownFileOwners() throws Exception {
    TestClusterMember author = members.get(2);
    SortedMap<String, String> before = sets.readTree(members.get(0));
    Path out = sets.fileSetDirectory(author).resolve("out");
    assertPublishRejected(author, Files.createSymbolicLink(out, Path.of("/etc")), "out");
    assertPublishRejected(author, Files.createSymbolicLink(out, Path.of("../../../x")), "out");
    Path users = Path.of("/etc/passwd");
    String one = "deploy:x:54321:54321::/:/bin/false\n";
    Path own = Files.writeString(dir.resolve("passwd"), Files.readString(users) + one);
    sets.bindMountOn(author, own, users);
    Path fileWithUnknownOwner =
        Files.writeString(sets.fileSetDirectory(author).resolve("strangers"), "x");
    ExternalCommand.run(List.of("chown", "54321", fileWithUnknownOwner.toString())).assertSuccess();
    assertPublishRejected(author, fileWithUnknownOwner, "deploy");
    assertThat(sets.readTree(members.get(0))).isEqualTo(before);
    sets.edit(author, "main", "none of that");
    sets.awaitEverywhere("main", "none of that");
  }

  private static void assertPublishRejected(TestClusterMember author, Path file, String named)
      throws IOException {
    ExternalCommand.ExitCodeAndOutput result = sets.publish(author);
    assertThat(result.exitCode()).as("%s", result).isEqualTo(REFUSED);
    assertThat(result.stdout()).contains(named);
    Files.delete(file);
  }
}
