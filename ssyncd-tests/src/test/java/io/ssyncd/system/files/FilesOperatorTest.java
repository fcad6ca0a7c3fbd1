package io.ssyncd.system.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.JsonSchema;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.Command;
import io.ssyncd.testkit.Member;
import io.ssyncd.testkit.NetworkNamespace;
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

/** What operators do with sets that wait for their word. */
@Tag("long")
@ExtendWith(ShowsLogsOnFailure.class)
class FilesOperatorTest {
  private static final String SET = SetCluster.SET;
  private static final int DIFFER = 65;

  @TempDir Path dir;
  private SetCluster sets;
  private Member one;
  private Member other;

  @BeforeEach
  void start() throws Exception {
    assumeTrue(NetworkNamespace.allowed(), "root makes network namespaces");
    sets = SetCluster.start(dir, "collect = by-hand");
    one = sets.cluster.members().get(0);
    other = sets.cluster.members().get(1);
  }

  @AfterEach
  void stop() throws Exception {
    if (sets != null) {
      sets.close();
    }
  }

  /** Runs a verb and holds its document against the manual. */
  private static JsonNode checked(Member on, int exit, String verb, String... words) {
    List<String> all = new ArrayList<>(List.of("-o", "json", "files", verb));
    all.addAll(List.of(words));
    Command.Result answer = on.ctl(all.toArray(String[]::new));
    assertThat(answer.exit()).as("%s", answer).isEqualTo(exit);
    JsonNode document = SetCluster.json(answer);
    JsonSchema.of("files " + verb).check(document);
    return document;
  }

  @Test
  void everyDocumentIsAsTheManualSaysAndTheWayBackIsThere() throws Exception {
    checked(one, DIFFER, "status");
    sets.edit(one, "main", "one\n");
    Files.writeString(sets.files(one).resolve("gone"), "x");
    checked(one, 0, "write", SET, "--note", "the first");
    sets.awaitEverywhere("main", "one\n");
    checked(one, 0, "status", "--verify", SET);
    checked(one, 0, "diff", SET);

    sets.edit(one, "main", "two\n");
    Files.delete(sets.files(one).resolve("gone"));
    JsonNode diff = checked(one, DIFFER, "diff", SET);
    assertThat(diff.path("files").findValuesAsText("change")).containsExactly("removed", "changed");
    checked(one, DIFFER, "diff", SET, other.name());
    checked(one, 0, "write", SET, "--dry-run");
    assertThat(sets.text(other, "main")).as("nobody said write").isEqualTo("one\n");
    checked(one, 0, "write", SET, "--note", "the second");
    sets.awaitEverywhere("main", "two\n");

    JsonNode history = checked(other, 0, "history", SET);
    assertThat(history.path("versions").findValuesAsText("note"))
        .containsSubsequence("the second", "the first");
    checked(other, 0, "history", SET, "gone");
    checked(other, 1, "history", SET, "never");
    checked(other, 0, "restore", SET, "--yes");
    assertThat(sets.awaitEverywhere("main", "one\n")).containsKey("gone");
    JsonSchema.of("status").check(SetCluster.json(one.ctl("-o", "json", "status")));
  }

  /** With its size and its time as they were, so that only reading it again tells. */
  @Test
  void equalIsWhatWasReadAgain() throws Exception {
    sets.edit(one, "main", "good");
    sets.write(one).ok();
    sets.awaitEverywhere("main", "good");
    Path file = sets.files(other).resolve("main");
    FileTime time = Files.getLastModifiedTime(file);
    Files.writeString(file, "evil");
    Files.setLastModifiedTime(file, time);

    JsonNode status = checked(one, DIFFER, "status", "--verify", SET);

    for (JsonNode member : status.path("sets").path(0).path("members")) {
      assertThat(member.path("equal").asBoolean())
          .isEqualTo(!member.path("name").asText().equals(other.name()));
    }
    assertThat(one.ctl("files", "status").out()).contains("NOT EQUAL", other.name());
    assertThat(one.ctl("status").out())
        .contains("Files    NOT EQUAL: web differs on " + other.name());
  }

  @Test
  void aChangeOfTheConfigurationIsTakenWithoutARestart() throws Exception {
    sets.edit(one, "main", "first");
    sets.write(one).ok();
    sets.awaitEverywhere("main", "first");
    for (Member each : sets.cluster.members()) {
      each.reconfigure("collect = by-hand", "collect = auto");
      assertThat(each.ctl("reload").ok().out()).doesNotContain("restart");
    }
    sets.edit(other, "main", "by itself");
    sets.awaitEverywhere("main", "by itself");
  }
}
