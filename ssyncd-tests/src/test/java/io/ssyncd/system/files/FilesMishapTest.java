package io.ssyncd.system.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.Command;
import io.ssyncd.testkit.Member;
import io.ssyncd.testkit.NetworkNamespace;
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

/** What happens on ordinary days: no edit is gone, and no two versions are live. */
@Tag("long")
@ExtendWith(ShowsLogsOnFailure.class)
class FilesMishapTest {
  private static final int REFUSED = 65;

  @TempDir static Path dir;
  private static SetCluster sets;
  private static List<Member> members;

  @BeforeAll
  static void start() throws Exception {
    assumeTrue(NetworkNamespace.allowed(), "root makes network namespaces");
    sets = SetCluster.start(dir);
    members = sets.cluster.members();
    sets.edit(members.get(0), "main", "first");
    sets.edit(members.get(0), "kept", "as it was");
    sets.write(members.get(0)).ok();
    sets.awaitEverywhere("main", "first");
  }

  @AfterAll
  static void stop() throws Exception {
    if (sets != null) {
      sets.close();
    }
  }

  /** As {@code rsync --delete} does it, and {@code git clean}. */
  @Test
  void aDeployThatDeletesWhatIsSsyncdsGoesToAll() throws Exception {
    Member author = members.get(0);
    Command.run(List.of("rm", "-r", sets.files(author).resolve(".ssyncd").toString())).ok();
    sets.edit(author, "main", "deployed");
    assertThat(sets.awaitEverywhere("main", "deployed")).containsKey("kept");
  }

  @ParameterizedTest
  @ValueSource(strings = {"rm -r \"$0\"", "truncate -s 20 \"$0\"/*.pack"})
  void contentsThatAreLostOnAllMembersAreKeptAnew_soThereIsAWayBack(String loss) throws Exception {
    Member author = members.get(0);
    sets.edit(author, "main", "good");
    sets.awaitEverywhere("main", "good");
    for (Member member : members) {
      Path blobs = member.data().resolve("files/blobs");
      Command.run(List.of("sh", "-c", loss + " || " + loss, blobs.toString())).ok();
    }
    sets.gate(members.get(1)).set("fails");
    sets.edit(author, "main", "bad");
    sets.cluster.awaitThat("it is taken back", () -> sets.text(author, "main").equals("good"));
    sets.gate(members.get(1)).unset("fails");

    sets.edit(author, "main", "better");
    assertThat(sets.awaitEverywhere("main", "better")).containsKey("kept");
  }

  /** Its old files are no edit of the new ones. */
  @Test
  void whatOneMemberTriedAndUndidComesFromAnother() throws Exception {
    Member first = members.get(0);
    sets.edit(first, "main", "before");
    sets.awaitEverywhere("main", "before");
    sets.gate(members.get(2)).set("refuses");
    sets.edit(first, "main", "wanted");
    sets.cluster.awaitThat("it is refused", () -> first.warns("files-unpublished"));
    sets.edit(first, "main", "before");
    sets.cluster.awaitThat("it is undone", () -> !first.warns("files-unpublished"));
    sets.gate(members.get(2)).unset("refuses");

    sets.edit(members.get(1), "main", "wanted");
    sets.awaitEverywhere("main", "wanted");
    assertThat(SetCluster.json(sets.write(first).ok()).path("result").asText())
        .isEqualTo("unchanged");
    assertThat(members).allMatch(member -> sets.text(member, "main").equals("wanted"));
  }

  @Test
  void aGoodCopyUndoesAnEditThatOthersRefused() throws Exception {
    Member author = members.get(0);
    sets.edit(author, "main", "right");
    sets.awaitEverywhere("main", "right");
    sets.gate(members.get(2)).set("refuses");
    sets.edit(author, "main", "wrong");
    sets.cluster.awaitThat("it is refused", () -> author.warns("files-unpublished"));
    sets.gate(members.get(2)).unset("refuses");
    Path copy = Files.createDirectory(dir.resolve("copy"));
    Files.writeString(copy.resolve("main"), "right");
    Files.writeString(copy.resolve("kept"), "as it was");

    sets.write(author, "--from", copy.toString()).ok();

    sets.awaitEverywhere("main", "right");
    sets.cluster.awaitThat("nothing is left", () -> !author.warns("files-unpublished"));
  }

  @Test
  void whatOneMemberCannotChangeIsLiveNowhere() throws Exception {
    Member author = members.get(0);
    sets.edit(author, "main", "changeable");
    sets.awaitEverywhere("main", "changeable");
    Path from = Files.createDirectory(dir.resolve("from"));
    Files.writeString(from.resolve("main"), "for all");
    Files.writeString(from.resolve("kept"), "as it was");
    String file = sets.files(members.get(1)).resolve("main").toString();
    assumeTrue(Command.run(List.of("chattr", "+i", file)).exit() == 0, "ext4 has such a flag");
    Command.Result back;
    try {
      back = sets.write(author, "--from", from.toString());
    } finally {
      Command.run(List.of("chattr", "-i", file)).ok();
    }
    assertThat(back.exit()).as("%s", back).isEqualTo(REFUSED);
    assertThat(back.out()).contains("\"back\"", "lb2");
    sets.awaitEverywhere("main", "changeable");
  }
}
