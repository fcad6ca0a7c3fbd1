package io.ssyncd.directories.replica;

import static io.ssyncd.directories.replica.LocalCluster.until;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.directories.DirectoryStatus.State;
import io.ssyncd.directories.index.DirectoryIndex;
import io.ssyncd.directories.index.DirectoryIndex.Variable;
import io.ssyncd.directories.merge.Author;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("directories")
class JoinTest extends ClusterFixture {
  @ParameterizedTest
  @ValueSource(
      strings = {
        "rm -r ../data .ssyncd",
        "cp -a ../old-marker .ssyncd/marker",
        "mv .ssyncd ../original; cp -a ../original .ssyncd"
      })
  void aTruncatedCopyBecomesAConflict(String restore) throws Exception {
    a.write("video", "intact", 1000);
    a.write("missing", "x", 1000);
    cluster.start();
    c.shell("cp .ssyncd/marker ../old-marker");
    a.write("newer", "x");
    cluster.awaitEqual();
    Map<String, String> before = a.tree();

    c.stop();
    c.shell(restore + "; printf int > video; rm missing; echo x > unknown");
    c.start();
    cluster.awaitEqual();

    assertThat(a.tree()).containsAllEntriesOf(before).containsKey("unknown");
    assertThat(kept(true)).containsExactly("int");
  }

  @Test
  void theMemberThatStartsFirstIsAuthoritative() throws Exception {
    b.shell("echo b > same; echo b > file; echo b > deleted; touch -d 2001-01-01 *");
    a.shell("echo a > same; echo a > deleted; mkdir -p file/sub; echo inner > file/sub/x");
    Map<String, String> before = b.tree();
    b.isolated = true;
    b.start();
    until(() -> b.status().files() == 3);
    a.start();
    until(() -> a.status().files() == 3);
    a.shell("rm deleted; echo edited > same");
    until(() -> a.status().files() == 2);

    b.isolated = false;
    c.start();
    cluster.awaitEqual();

    assertThat(b.tree()).isEqualTo(before);
    assertThat(kept(true)).contains("edited\n", "inner\n");
  }

  @Test
  void aClockThatIsBehindDoesNotMakeAJoiningMemberAuthoritative() throws Exception {

    a.start();
    a.awaitState(State.FIRST_COPY);
    a.stop();
    try (DirectoryIndex index = new DirectoryIndex(a.data.resolve("uploads.db"))) {
      index.set(Variable.JOIN_ID, Author.newJoinId(System.currentTimeMillis() + 86_400_000, 0));
      index.set(Variable.CREATED, System.currentTimeMillis() - 3_600_000);
      index.commit();
    }
    a.write("video", "intact", 1000);
    b.write("video", "int");
    a.start();
    b.start();
    until(() -> "intact".equals(b.read("video")));

    assertThat(a.read("video")).isEqualTo("intact");
  }

  @Test
  void deletingADamagedCopyBeforeItsReplacementArrivesKeepsTheIntactFile() throws Exception {
    writeFiles(a, "d", 3);
    cluster.start();
    c.stop();
    c.shell("rm -r ../data; echo damaged > d/0");
    cluster.minFreePercent = 100;
    c.start();
    until(() -> c.status().failed() == 1);
    c.shell("rm d/0");
    until(() -> c.status().files() == 2);

    c.stop();
    cluster.minFreePercent = 0;
    c.start();
    cluster.awaitEqual();
    assertThat(a.read("d/0")).isEqualTo("d0");
  }

  @Test
  void holdsWhatARestoreOverwritesUnderARunningDaemon() throws Exception {
    writeFiles(a, "d", 3);
    cluster.start();
    String writer = b.read(".ssyncd/marker").substring(0, 16);
    b.shell("cp .ssyncd/marker ../copy; mv ../copy .ssyncd/marker");
    until(() -> !b.read(".ssyncd/marker").startsWith(writer));
    cluster.awaitEqual();

    b.write("d/0", "truncated");
    b.awaitState(State.HELD);
    assertThat(a.read("d/0")).isEqualTo("d0");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aRestoreAfterTheMarkerWasDeletedChangesNoOtherMember(boolean archiveHasMarker)
      throws Exception {
    a.write("video", "intact", 1000);
    cluster.start();
    c.stop();
    c.shell("tar cf ../backup.tar .ssyncd/marker; rm .ssyncd/marker; printf int > video");
    if (archiveHasMarker) {
      c.shell("tar xf ../backup.tar");
    }
    c.start();
    if (!archiveHasMarker) {
      c.awaitState(State.MARKER_MISSING);
      c.directory.refill();
    }
    cluster.awaitEqual();

    assertThat(a.read("video")).isEqualTo("intact");
    assertThat(kept(true)).containsExactly("int");
  }

  @Test
  void aCopyThatSettlesAfterTheJoinStillLoses() throws Exception {
    cluster.bigFileBytes = 3;
    cluster.maxLag = Duration.ofSeconds(2);
    a.write("video", "intact", 1000);
    cluster.start();
    c.stop();
    c.shell("rm -r ../data; printf int > video");
    c.start();
    until(() -> c.status().failed() == 1 && c.status().state() == State.CURRENT);

    // The new time ends the wait for big-settle, and is later than that of the intact file.
    c.shell("chmod g+w video; touch -d '2 minutes ago' video");
    cluster.awaitEqual();

    assertThat(a.read("video")).isEqualTo("intact");
    assertThat(kept(true)).containsExactly("int");
  }

  @Test
  void aDirectoryWhoseFilesStillSettleDisplacesNoFile() throws Exception {
    cluster.bigFileBytes = 3;
    cluster.maxLag = Duration.ofSeconds(2);
    a.write("video", "intact", 1000);
    cluster.start();
    c.stop();
    c.shell("rm -r ../data video; mkdir video; printf part > video/1");
    c.start();
    until(() -> c.status().failed() == 1 || !Files.isRegularFile(a.root.resolve("video")));
    assertThat(a.root.resolve("video")).isRegularFile();

    // The new time ends the wait for big-settle.
    c.shell("touch -d '2 minutes ago' video/1");
    cluster.awaitEqual();

    assertThat(a.read("video")).isEqualTo("intact");
    assertThat(kept(true)).containsExactly("part");
  }

  @Test
  void aJoiningMembersNewerFilesLoseAgainstAnEditAndADeletion() throws Exception {
    a.shell("for name in edited deleted other; do echo original > $name; done; cp -a * " + c.root);
    a.start();
    b.start();
    until(() -> b.status().state() == State.CURRENT && a.status().state() == State.CURRENT);
    a.shell("printf 'older edit' > edited; rm deleted");
    until(() -> b.tree().equals(a.tree()));
    c.write("edited", "newer edit");
    c.write("deleted", "newer upload");

    c.start();
    cluster.awaitEqual();

    assertThat(a.tree()).containsOnlyKeys("edited", "other");
    assertThat(a.read("edited")).isEqualTo("older edit");
    assertThat(kept(true)).containsExactlyInAnyOrder("newer edit", "newer upload");
    until(() -> c.status().conflicts() == 2);
  }
}
