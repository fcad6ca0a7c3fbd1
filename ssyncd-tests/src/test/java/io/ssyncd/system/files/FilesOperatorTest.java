package io.ssyncd.system.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.JsonSchema;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the operator's {@code files} commands on a file set that is published manually ({@code
 * collect = by-hand}).
 */
@Tag("files")
@ExtendWith(ShowsLogsOnFailure.class)
class FilesOperatorTest {
  private static final String SET = FileSetTestCluster.SET;
  private static final int DIFFER = 65;

  @TempDir Path dir;
  private FileSetTestCluster sets;
  private TestClusterMember one;
  private TestClusterMember other;

  @BeforeEach
  void start() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    sets = FileSetTestCluster.start(dir, "collect = by-hand");
    one = sets.cluster.members().get(0);
    other = sets.cluster.members().get(1);
  }

  @AfterEach
  void stop() throws Exception {
    if (sets != null) {
      sets.close();
    }
  }

  /**
   * Runs a {@code files} subcommand, and checks its exit code and that its JSON output matches the
   * manual.
   */
  private static JsonNode runAndCheckSchema(
      TestClusterMember on, int exit, String subcommand, String... words) {
    List<String> all = new ArrayList<>(List.of("-o", "json", "files", subcommand));
    all.addAll(List.of(words));
    ExternalCommand.ExitCodeAndOutput result = on.runCtl(all.toArray(String[]::new));
    assertThat(result.exitCode()).as("%s", result).isEqualTo(exit);
    JsonNode document = FileSetTestCluster.parseJsonOutput(result);
    JsonSchema.of("files " + subcommand).assertValid(document);
    return document;
  }

  @Test
  void outputOfFileSetCommandsMatchesTheJsonSchema() throws Exception {
    runAndCheckSchema(one, DIFFER, "status");
    sets.edit(one, "main", "one\n");
    Files.writeString(sets.fileSetDirectory(one).resolve("gone"), "x");
    runAndCheckSchema(one, 0, "write", SET, "--note", "the first");
    sets.awaitEverywhere("main", "one\n");
    runAndCheckSchema(one, 0, "status", "--verify", SET);
    runAndCheckSchema(one, 0, "diff", SET);

    sets.edit(one, "main", "two\n");
    Files.delete(sets.fileSetDirectory(one).resolve("gone"));
    JsonNode diff = runAndCheckSchema(one, DIFFER, "diff", SET);
    assertThat(diff.path("files").findValuesAsText("change")).containsExactly("removed", "changed");
    runAndCheckSchema(one, DIFFER, "diff", SET, other.name());
    runAndCheckSchema(one, 0, "write", SET, "--dry-run");
    assertThat(sets.readFile(other, "main")).as("nobody said write").isEqualTo("one\n");
    runAndCheckSchema(one, 0, "write", SET, "--note", "the second");
    sets.awaitEverywhere("main", "two\n");

    JsonNode history = runAndCheckSchema(other, 0, "history", SET);
    assertThat(history.path("versions").findValuesAsText("note"))
        .containsSubsequence("the second", "the first");
    runAndCheckSchema(other, 0, "history", SET, "gone");
    runAndCheckSchema(other, 1, "history", SET, "never");
    runAndCheckSchema(other, 0, "restore", SET, "--yes");
    assertThat(sets.awaitEverywhere("main", "one\n")).containsKey("gone");
    JsonSchema.of("status")
        .assertValid(FileSetTestCluster.parseJsonOutput(one.runCtl("-o", "json", "status")));
  }

  /**
   * The file keeps its size and modification time, so only rereading its contents reveals the
   * change.
   */
  @Test
  void verifyOptionDetectsEditThatKeepsFileSizeAndTimestamp() throws Exception {
    sets.edit(one, "main", "good");
    sets.publish(one).assertSuccess();
    sets.awaitEverywhere("main", "good");
    Path file = sets.fileSetDirectory(other).resolve("main");
    FileTime time = Files.getLastModifiedTime(file);
    Files.writeString(file, "evil");
    Files.setLastModifiedTime(file, time);

    JsonNode status = runAndCheckSchema(one, DIFFER, "status", "--verify", SET);

    for (JsonNode member : status.path("sets").path(0).path("members")) {
      assertThat(member.path("equal").asBoolean())
          .isEqualTo(!member.path("name").asText().equals(other.name()));
    }
    assertThat(one.runCtl("files", "status").stdout()).contains("NOT EQUAL", other.name());
    assertThat(one.runCtl("status").stdout())
        .contains("Files    NOT EQUAL: web differs on " + other.name());
  }

  @Test
  void reloadCommandAppliesFileSetSettingsWithoutRestart() throws Exception {
    sets.edit(one, "main", "first");
    sets.publish(one).assertSuccess();
    sets.awaitEverywhere("main", "first");
    for (TestClusterMember each : sets.cluster.members()) {
      each.replaceInConfigFile("collect = by-hand", "collect = auto");
      assertThat(each.runCtl("reload").assertSuccess().stdout()).doesNotContain("restart");
    }
    sets.edit(other, "main", "by itself");
    sets.awaitEverywhere("main", "by itself");
  }
}
