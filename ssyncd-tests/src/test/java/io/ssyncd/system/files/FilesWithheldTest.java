package io.ssyncd.system.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.Command;
import io.ssyncd.testkit.Member;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
@ExtendWith(ShowsLogsOnFailure.class)
class FilesWithheldTest {
  private static final int TRY_AGAIN = 75;

  @Test
  void anOpenLogIsNamedAndStopsNeitherOutgoingNorIncomingVersions(@TempDir Path dir)
      throws Exception {
    assumeTrue(NetworkNamespace.allowed(), "root makes network namespaces");
    try (SetCluster sets = SetCluster.withoutVip(dir)) {
      Member author = sets.cluster.members().get(0);
      Member other = sets.cluster.members().get(1);
      sets.edit(author, "main", "first");
      sets.write(author).ok();
      sets.awaitEverywhere("main", "first");

      try (OutputStream log = Files.newOutputStream(sets.files(author).resolve("log"))) {
        log.write('a');
        sets.edit(author, "main", "out");
        sets.cluster.awaitThat("the edit arrives", () -> sets.text(other, "main").equals("out"));
        sets.cluster.awaitThat("the log is reported", () -> author.warns("files-withheld"));
        sets.cluster.awaitThat("the others report it", () -> other.warns("files-withheld"));
        Command.Result diff = author.ctl("files", "diff", SetCluster.SET);
        assertThat(diff.exit()).isEqualTo(65);
        assertThat(diff.out()).containsPattern("(?s)log .*written");
        Command.Result write = sets.write(author);
        assertThat(write.exit()).isEqualTo(TRY_AGAIN);
        assertThat(write.out()).contains("is live").containsPattern("log .*being written");
        assertThat(sets.files(other).resolve("log")).doesNotExist();

        sets.edit(other, "main", "in");
        sets.cluster.awaitThat("a version arrives", () -> sets.text(author, "main").equals("in"));
        log.write('b');
      }

      sets.awaitEverywhere("log", "ab");
      sets.cluster.awaitThat("the warning ends", () -> !author.warns("files-withheld"));
    }
  }
}
