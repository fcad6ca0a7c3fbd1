package io.ssyncd.system.files;

import static io.ssyncd.system.files.FileSetTestCluster.SET;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.SortedMap;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests file sets in a cluster that was formed from a backup. */
@Tag("files")
@ExtendWith(ShowsLogsOnFailure.class)
class FileSetRestoreTest {
  @TempDir Path dir;

  @BeforeAll
  static void requireNamespaces() {
    Assumptions.assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
  }

  @Test
  void keepsNewerFilesUntilTheOperatorReturnsToTheBackupsVersion() throws Exception {
    try (FileSetTestCluster files = FileSetTestCluster.startWithoutVip(dir)) {
      DaemonCluster cluster = files.cluster;
      TestClusterMember survivor = cluster.member("lb1");
      TestClusterMember reinstalled = cluster.member("lb2");
      TestClusterMember late = cluster.member("lb3");
      String version = publishFirstVersion(files, "saved");
      Path backup = save(survivor);
      assertThat(survivor.runCtl("snapshot", "show", backup.toString()).stdout())
          .contains("the versions of file sets");
      files.edit(survivor, "added", "only in the newer version");
      files.edit(survivor, "main", "newer");
      SortedMap<String, String> newer = files.awaitEverywhere("main", "newer");
      cluster.killAll();
      reinstalled.deleteDataDirectory();
      deleteFiles(files, reinstalled);
      late.deleteDataDirectory();

      restoreAndAwaitWarning(files, backup, survivor, reinstalled);

      assertThat(files.publish(reinstalled).exitCode()).as("an empty directory").isEqualTo(65);
      assertThat(files.readTree(survivor)).isEqualTo(newer);
      assertThat(survivor.runCtl("status").stdout().replaceAll("\\s+", " "))
          .contains("files restore " + SET + " " + version);

      reinstalled.runCtl("files", "restore", SET, version).assertSuccess();
      late.start();

      assertThat(files.awaitEverywhere("main", "saved")).doesNotContainKey("added");
      for (TestClusterMember member : List.of(survivor, late)) {
        assertThat(files.conflictCopyTexts(member)).contains("newer", "only in the newer version");
      }
      files.edit(late, "main", "edited later");
      files.awaitEverywhere("main", "edited later");
    }
  }

  @Test
  void resumesFromOlderFilesIfNoMemberHasTheContentsOfAnUnfinishedRollout() throws Exception {
    try (FileSetTestCluster files = FileSetTestCluster.startWithoutVip(dir)) {
      DaemonCluster cluster = files.cluster;
      TestClusterMember first = cluster.member("lb1");
      TestClusterMember behind = cluster.member("lb3");
      publishFirstVersion(files, "older");
      behind.kill();
      files.edit(first, "main", "lost");
      cluster.awaitThat(
          "lb2 has the edit", () -> files.readFile(cluster.member("lb2"), "main").equals("lost"));
      cluster.awaitThat(
          "the rollout ends", () -> FileSetTestCluster.status(first).path("coming").isNull());
      String version = FileSetTestCluster.status(first).path("current").path("number").asText();
      files.scriptControl(cluster.member("lb2")).setFlag("hold-reloads");
      files.edit(first, "main", "unfinished");
      cluster.awaitThat(
          "lb2 reloads", () -> files.scriptControl(cluster.member("lb2")).isRunning("reloads"));
      Path backup = save(first);
      cluster.killAll();
      cluster.members().forEach(each -> files.scriptControl(each).releaseBlockedCommands());
      for (TestClusterMember member : List.of(first, cluster.member("lb2"))) {
        member.deleteDataDirectory();
        deleteFiles(files, member);
      }

      restoreAndAwaitWarning(files, backup, cluster.members().toArray(TestClusterMember[]::new));

      cluster.awaitThat(
          "the rollout is abandoned",
          () -> FileSetTestCluster.status(behind).path("coming").isNull());
      assertThat(behind.runCtl("files", "restore", SET, version).exitCode()).isEqualTo(75);
      assertThat(files.readFile(behind, "main")).isEqualTo("older");
      files.publish(behind).assertSuccess();
      files.awaitEverywhere("main", "older");
      assertThat(files.conflictCopyTexts(behind)).isEmpty();
      cluster.awaitThat("status exits with 0", () -> first.runCtl("status").exitCode() == 0);
    }
  }

  /** Returns the number of the version. */
  private static String publishFirstVersion(FileSetTestCluster files, String text)
      throws IOException {
    TestClusterMember first = files.cluster.member("lb1");
    for (String name : List.of("main", "a", "b", "c", "d", "e")) {
      files.edit(first, name, text);
    }
    files.cluster.awaitThat("it is published", () -> files.publish(first).exitCode() == 0);
    files.awaitEverywhere("main", text);
    return FileSetTestCluster.status(first).path("current").path("number").asText();
  }

  private Path save(TestClusterMember member) {
    Path backup = dir.resolve("backup");
    member.runCtl("snapshot", "save", backup.toString()).assertSuccess();
    return backup;
  }

  private static void deleteFiles(FileSetTestCluster files, TestClusterMember member) {
    String directory = files.fileSetDirectory(member).toString();
    ExternalCommand.run(List.of("find", directory, "-mindepth", "1", "-delete")).assertSuccess();
  }

  private static void restoreAndAwaitWarning(
      FileSetTestCluster files, Path backup, TestClusterMember... members) {
    for (TestClusterMember member : members) {
      String config = member.configFile().toString();
      member
          .runCtl("snapshot", "restore", backup.toString(), "--new-cluster", "-c", config)
          .assertSuccess();
      member.start();
    }
    files.awaitLeader();
    for (TestClusterMember member : members) {
      files.cluster.awaitThat("it warns", () -> member.hasWarning("files-not-started"));
      assertThat(member.runCtl("status").exitCode()).isEqualTo(1);
    }
  }
}
