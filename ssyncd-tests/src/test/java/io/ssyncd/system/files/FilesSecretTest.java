package io.ssyncd.system.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.Member;
import io.ssyncd.testkit.NetworkNamespace;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Two balancers and a witness. */
@Tag("long")
@ExtendWith(ShowsLogsOnFailure.class)
class FilesSecretTest {
  private static final String SECRET = "-----BEGIN PRIVATE KEY----- of the shop";
  private static final int FILES = 2_000;
  private static final int BYTES = 50_000;

  @TempDir Path dir;

  private static boolean has(Path file) throws Exception {
    return new String(Files.readAllBytes(file), StandardCharsets.ISO_8859_1).contains(SECRET);
  }

  @Test
  void aWitnessNeedsNoRestartWhenAFileSetChanges() throws Exception {
    assumeTrue(NetworkNamespace.allowed(), "root makes network namespaces");
    try (SetCluster sets = SetCluster.of(dir, List.of("lb1", "lb2", "w1"), "only = [a]")) {
      Member witness = sets.cluster.member("w1");
      witness.reconfigure("only = [a]", "only = [b]");
      JsonNode result = SetCluster.json(witness.ctl("-o", "json", "reload").ok());
      assertThat(result.path("taken"))
          .extracting(JsonNode::asText)
          .containsExactly("files.sets." + SetCluster.SET + ".only");
      assertThat(result.path("restart")).isEmpty();
    }
  }

  /** The log, its snapshots and what the witness has are read by more people than the keys are. */
  @Test
  void aPrivateKeyIsInNoLogNorOnAWitness() throws Exception {
    assumeTrue(NetworkNamespace.allowed(), "root makes network namespaces");
    // What is in a directory that its owner alone may enter is private with all in it.
    Path unused = Files.setPosixFilePermissions(dir, PosixFilePermissions.fromString("rwxr-xr-x"));
    try (SetCluster sets = SetCluster.of(dir, List.of("lb1", "lb2", "w1"))) {
      Member one = sets.cluster.member("lb1");
      Member other = sets.cluster.member("lb2");
      Member witness = sets.cluster.member("w1");
      Path key = Files.writeString(sets.files(one).resolve("shop.key"), SECRET);
      Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-------"));
      sets.edit(one, "main", "first");
      String first = SetCluster.json(sets.write(one).ok()).path("number").asText();
      sets.awaitEverywhere("main", "first");
      assertThat(sets.text(other, "shop.key")).isEqualTo(SECRET);
      Files.writeString(key, SECRET + ", renewed");
      sets.edit(one, "main", "second");
      sets.awaitEverywhere("main", "second");

      for (Path file : Kept.files(witness.data(), witness.directory())) {
        assertThat(has(file)).as("%s", file).isFalse();
      }
      assertThat(sets.tree(witness)).isEmpty();
      int found = 0;
      for (Member holder : List.of(one, other)) {
        for (Path file : Kept.files(holder.data())) {
          if (has(file)) {
            found++;
            assertThat(file.toString()).contains("/files/");
            assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                .isEqualTo("rw-------");
          }
        }
        assertThat(holder.ctl("files", "diff", SetCluster.SET, first).out())
            .contains("shop.key: changed", "private", "+second")
            .doesNotContain(SECRET);
        assertThat(holder.output()).doesNotContain(SECRET);
      }
      assertThat(found).as("its contents are kept").isPositive();
    }
  }

  /** 100 MB in pieces that leave room for heartbeats: nobody is elected meanwhile. */
  @Test
  @Tag("share-8")
  void aNewMemberIsFilledWithoutAChangeOfLeader() throws Exception {
    assumeTrue(NetworkNamespace.allowed(), "root makes network namespaces");
    try (SetCluster sets = SetCluster.start(dir)) {
      Member late = sets.others().get(1);
      Member author = sets.others().get(0);
      late.kill();
      byte[] bytes = new byte[BYTES];
      for (int i = 0; i < FILES; i++) {
        bytes[i % BYTES]++;
        Files.write(sets.files(author).resolve("f" + i), bytes);
      }
      sets.edit(author, "main", "full");
      sets.write(author).ok();
      late.start();
      sets.awaitLeader();
      long term = author.status().orElseThrow().path("term").asLong();

      assertThat(sets.awaitEverywhere("main", "full")).hasSize(FILES + 1);

      assertThat(author.status().orElseThrow().path("term").asLong()).isEqualTo(term);
    }
  }
}
