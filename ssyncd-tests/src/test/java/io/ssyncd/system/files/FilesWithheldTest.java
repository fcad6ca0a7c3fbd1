package io.ssyncd.system.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

@Tag("files")
@ExtendWith(ShowsLogsOnFailure.class)
class FilesWithheldTest {
  private static final int TRY_AGAIN = 75;

  @Test
  void fileOpenForWritingRaisesWarningWhileOtherFilesReplicate(@TempDir Path dir) throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    try (FileSetTestCluster sets = FileSetTestCluster.startWithoutVip(dir)) {
      TestClusterMember author = sets.cluster.members().get(0);
      TestClusterMember other = sets.cluster.members().get(1);
      sets.edit(author, "main", "first");
      sets.publish(author).assertSuccess();
      sets.awaitEverywhere("main", "first");

      try (OutputStream log = Files.newOutputStream(sets.fileSetDirectory(author).resolve("log"))) {
        log.write('a');
        sets.edit(author, "main", "out");
        sets.cluster.awaitThat(
            "the edit arrives", () -> sets.readFile(other, "main").equals("out"));
        sets.cluster.awaitThat("the log is reported", () -> author.hasWarning("files-withheld"));
        sets.cluster.awaitThat("the others report it", () -> other.hasWarning("files-withheld"));
        ExternalCommand.ExitCodeAndOutput diff =
            author.runCtl("files", "diff", FileSetTestCluster.SET);
        assertThat(diff.exitCode()).isEqualTo(65);
        assertThat(diff.stdout()).containsPattern("(?s)log .*written");
        ExternalCommand.ExitCodeAndOutput write = sets.publish(author);
        assertThat(write.exitCode()).isEqualTo(TRY_AGAIN);
        assertThat(write.stdout()).contains("is live").containsPattern("log .*being written");
        assertThat(sets.fileSetDirectory(other).resolve("log")).doesNotExist();

        sets.edit(other, "main", "in");
        sets.cluster.awaitThat(
            "a version arrives", () -> sets.readFile(author, "main").equals("in"));
        log.write('b');
      }

      sets.awaitEverywhere("log", "ab");
      sets.cluster.awaitThat("the warning ends", () -> !author.hasWarning("files-withheld"));
    }
  }
}
