package io.ssyncd.system.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that private files stay out of logs and off witnesses. Also covers a witness's
 * configuration reload and the transfer of a large file set.
 */
@Tag("files")
@ExtendWith(ShowsLogsOnFailure.class)
class FilesSecretTest {
  private static final String SECRET = "-----BEGIN PRIVATE KEY----- of the shop";
  private static final int FILES = 2_000;
  private static final int BYTES = 50_000;

  @TempDir Path dir;

  private static boolean containsSecret(Path file) throws Exception {
    return new String(Files.readAllBytes(file), StandardCharsets.ISO_8859_1).contains(SECRET);
  }

  @Test
  void witnessAcceptsNewFileSetSettingsWithoutRestart() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    try (FileSetTestCluster sets =
        FileSetTestCluster.startWithMembers(dir, List.of("lb1", "lb2", "w1"), "only = [a]")) {
      TestClusterMember witness = sets.cluster.member("w1");
      witness.replaceInConfigFile("only = [a]", "only = [b]");
      JsonNode result =
          FileSetTestCluster.parseJsonOutput(
              witness.runCtl("-o", "json", "reload").assertSuccess());
      assertThat(result.path("taken"))
          .extracting(JsonNode::asText)
          .containsExactly("files.sets." + FileSetTestCluster.SET + ".only");
      assertThat(result.path("restart")).isEmpty();
    }
  }

  /**
   * More people can read the Raft log, its snapshots and a witness's disk than can read the private
   * keys.
   */
  @Test
  void privateKeyNeverAppearsInLogsOrOnAWitness() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    // Make the parent directory world-readable, because ssyncd treats everything below an
    // owner-only directory as private.
    Path unused = Files.setPosixFilePermissions(dir, PosixFilePermissions.fromString("rwxr-xr-x"));
    try (FileSetTestCluster sets =
        FileSetTestCluster.startWithMembers(dir, List.of("lb1", "lb2", "w1"))) {
      TestClusterMember one = sets.cluster.member("lb1");
      TestClusterMember other = sets.cluster.member("lb2");
      TestClusterMember witness = sets.cluster.member("w1");
      Path key = Files.writeString(sets.fileSetDirectory(one).resolve("shop.key"), SECRET);
      Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-------"));
      sets.edit(one, "main", "first");
      String first =
          FileSetTestCluster.parseJsonOutput(sets.publish(one).assertSuccess())
              .path("number")
              .asText();
      sets.awaitEverywhere("main", "first");
      assertThat(sets.readFile(other, "shop.key")).isEqualTo(SECRET);
      Files.writeString(key, SECRET + ", renewed");
      sets.edit(one, "main", "second");
      sets.awaitEverywhere("main", "second");

      for (Path file :
          DirectoryFileListing.listRegularFiles(witness.dataDirectory(), witness.directory())) {
        assertThat(containsSecret(file)).as("%s", file).isFalse();
      }
      assertThat(sets.readTree(witness)).isEmpty();
      int found = 0;
      for (TestClusterMember holder : List.of(one, other)) {
        for (Path file : DirectoryFileListing.listRegularFiles(holder.dataDirectory())) {
          if (containsSecret(file)) {
            found++;
            assertThat(file.toString()).contains("/files/");
            assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                .isEqualTo("rw-------");
          }
        }
        assertThat(holder.runCtl("files", "diff", FileSetTestCluster.SET, first).stdout())
            .contains("shop.key: changed", "private", "+second")
            .doesNotContain(SECRET);
        assertThat(holder.readDaemonLog()).doesNotContain(SECRET);
      }
      assertThat(found).as("its contents are kept").isPositive();
    }
  }

  /** The 100 MB are transferred in chunks, so that Raft heartbeats still get through. */
  @Test
  @Timeout(value = 6, unit = TimeUnit.MINUTES)
  void transferringLargeFileSetToAMemberCausesNoElection() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    try (FileSetTestCluster sets = FileSetTestCluster.start(dir)) {
      TestClusterMember late = sets.followers().get(1);
      TestClusterMember author = sets.followers().get(0);
      late.kill();
      byte[] bytes = new byte[BYTES];
      for (int i = 0; i < FILES; i++) {
        bytes[i % BYTES]++;
        Files.write(sets.fileSetDirectory(author).resolve("f" + i), bytes);
      }
      sets.edit(author, "main", "full");
      // Beside other tests, the copy to the leader can take longer than a command's default
      // timeout.
      author
          .runCtl(Duration.ofMinutes(3), "files", "write", FileSetTestCluster.SET)
          .assertSuccess();
      late.start();
      sets.awaitLeader();
      long term = author.status().orElseThrow().path("term").asLong();

      assertThat(sets.awaitEverywhere("main", "full")).hasSize(FILES + 1);

      assertThat(author.status().orElseThrow().path("term").asLong()).isEqualTo(term);
    }
  }
}
