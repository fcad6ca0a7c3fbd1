package io.ssyncd.directories.replica;

import static io.ssyncd.directories.replica.LocalCluster.until;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.directories.Directories.RefusedException;
import io.ssyncd.directories.DirectoryStatus.State;
import io.ssyncd.directories.KeptFile;
import io.ssyncd.directories.index.DirectoryIndex;
import io.ssyncd.directories.index.DirectoryIndex.Variable;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("directories")
class MishapsTest extends ClusterFixture {
  @Test
  void holdsAMassDeletionAcrossARestartUntilItIsReverted() throws Exception {
    writeFiles(a, "gone", 150);
    writeFiles(a, "stays", 150);
    cluster.start();
    Map<String, String> before = a.tree();
    a.shell("rm -r gone");
    a.awaitState(State.HELD);
    a.stop();
    a.start();
    a.write("stays/new", "flows");
    until(() -> b.has("stays/new"));
    a.awaitState(State.HELD);
    assertThat(b.tree()).containsAllEntriesOf(before);
    assertThat(a.directory.refill().count()).isEqualTo(150);
    cluster.awaitEqual();
    assertThat(a.tree()).containsAllEntriesOf(before);
  }

  @Test
  void holdsTheEmptyingOfASmallDirectoryUntilItIsConfirmed() throws Exception {
    writeFiles(a, "d", 5);
    cluster.start();
    a.shell("rm -rf *");
    a.awaitState(State.HELD);
    // A new upload with the contents of a held file is not that file's rename.
    a.write("upload", "d0");
    until(() -> b.has("upload"));
    assertThat(b.tree()).hasSize(7);
    assertThat(a.directory.confirm().count()).isEqualTo(5);
    cluster.awaitEqual();
    assertThat(b.tree()).containsOnlyKeys("upload");
    assertThat(kept(false)).hasSize(10);
  }

  @Test
  void releasesTheBrakeWhenTheFilesReturn() throws Exception {
    writeFiles(a, "d/sub", 150);
    cluster.start();
    a.shell("mv d ../away");
    a.awaitState(State.HELD);
    a.shell("mv ../away d");
    cluster.awaitEqual();
    assertThat(b.tree()).hasSize(152);
    assertThat(kept(false)).isEmpty();
  }

  @Test
  void holdsAMassReplacementByOlderFiles() throws Exception {
    writeFiles(a, "d", 150);
    cluster.start();
    a.shell(
        "mkdir ../old; for i in $(seq 0 149); do echo old > ../old/$i; done; touch -d 2001-01-01"
            + " ../old/*; mv ../old/* d");
    a.awaitState(State.HELD);
    assertThat(b.read("d/0")).isEqualTo("d0");
    a.directory.refill();
    cluster.awaitEqual();
    assertThat(a.read("d/0")).isEqualTo("d0");
    assertThat(kept(true)).hasSize(150);
  }

  @Test
  void stopsWhileTheMarkerIsMissing() throws Exception {
    writeFiles(a, "d", 5);
    cluster.start();
    b.shell("cd ..; mv uploads unmounted; mkdir uploads");
    b.awaitState(State.MARKER_MISSING);
    a.write("meanwhile", "x");
    until(() -> c.has("meanwhile"));
    assertThat(b.root).isEmptyDirectory();
    b.shell("cd ..; rmdir uploads; mv unmounted uploads");
    cluster.awaitEqual();

    b.shell("cd ..; mv uploads lost; mkdir uploads");
    b.awaitState(State.MARKER_MISSING);
    b.directory.refill();
    cluster.awaitEqual();
    assertThat(b.tree()).hasSize(7);
    assertThat(kept(false)).isEmpty();
  }

  @Test
  void keepsWatchingADirectoryThatWasAwayForAMoment() throws Exception {
    writeFiles(a, "d", 5);
    cluster.start();
    // The event makes the member inspect the path while an empty directory stands in its place.
    b.shell(
        "touch d; cd ..; mv uploads away; mkdir uploads; sleep 0.2; rmdir uploads; mv away"
            + " uploads");
    b.write("new", "x");
    cluster.awaitEqual();
    assertThat(a.tree()).hasSize(7);
  }

  @Test
  void aRestoredTreeDeletesAndRevertsNothing() throws Exception {
    restoreBackupOf("uploads");
  }

  @Test
  void aRestoredIndexDeletesAndRevertsNothing() throws Exception {
    restoreBackupOf("data");
  }

  @Test
  void aRestoredHostDeletesAndRevertsNothing() throws Exception {
    restoreBackupOf("uploads data");
  }

  @Test
  void holdsTheLateDeletionsOfARestoreUnderARunningDaemon() throws Exception {
    writeFiles(a, "d", 5);
    cluster.start();
    b.shell("cp .ssyncd/marker ../marker");
    b.write("newer", "x");
    cluster.awaitEqual();
    Path marker = b.root.resolve(".ssyncd/marker");
    String old = Files.readString(b.root.resolveSibling("marker"));
    b.shell("cp ../marker .ssyncd/restored; mv .ssyncd/restored .ssyncd/marker");
    until(() -> !Files.readString(marker).startsWith(old.substring(0, 16)));
    cluster.awaitEqual();
    b.shell("rm newer");
    b.awaitState(State.HELD);
    assertThat(a.read("newer")).isEqualTo("x");
  }

  private void restoreBackupOf(String parts) throws Exception {
    writeFiles(a, "d", 5);
    writeFiles(a, "deleted", 2);
    cluster.start();
    b.stop();
    b.shell("cd ..; mkdir backup; cp -a " + parts + " backup");
    b.start();
    b.shell("rm -r deleted; echo edited > d/1; echo new > d/new");
    cluster.awaitEqual();
    Map<String, String> before = a.tree();
    assertThat(before).containsKey("d/new").doesNotContainKey("deleted/");
    b.stop();
    b.shell("cd ..; rm -r " + parts + "; cp -a backup/* .");
    b.start();
    if (parts.contains("uploads")) {
      awaitUndecided(b);
      assertThat(a.tree()).isEqualTo(before);
      choose(a);
    }
    cluster.awaitEqual();
    assertThat(b.tree()).isEqualTo(before);
  }

  @Test
  void aDamagedIndexIsRebuiltWithItsKeptFiles() throws Exception {
    writeFiles(a, "d", 5);
    cluster.start();
    a.shell("rm d/0");
    cluster.awaitEqual();
    b.stop();
    Files.writeString(b.data.resolve("uploads.db"), "This is not a database. ".repeat(100));
    b.shell("rm d/1; echo differs > d/2; echo unknown > unknown");
    b.start();
    awaitUndecided(b);
    choose(a);
    assertThat(a.read("d/1")).isEqualTo("d1");
    assertThat(a.read("unknown")).isEqualTo("unknown\n");
    assertThat(Stream.concat(Stream.of(a.read("d/2")), kept(true).stream()))
        .contains("d2", "differs\n");
    assertThat(b.directory.listKept("d/0", false).files())
        .extracting(KeptFile::member)
        .containsExactlyInAnyOrder("b", "c");
    assertThatThrownBy(b.directory::refill).isInstanceOf(RefusedException.class);
  }

  @Test
  void aFlippedBitInTheIndexChangesNoFile() throws Exception {
    a.write("passport", "scan");
    a.write("other", "x");
    cluster.start();
    Map<String, String> before = a.tree();
    b.stop();
    Path index = b.data.resolve("uploads.db");
    String bytes = Files.readString(index, StandardCharsets.ISO_8859_1);
    assertThat(bytes).contains("passport");
    Files.writeString(index, bytes.replace("passport", "passpost"), StandardCharsets.ISO_8859_1);
    String marker = b.read(".ssyncd/marker").substring(0, 16);
    b.start();
    until(() -> !b.read(".ssyncd/marker").startsWith(marker));
    cluster.awaitEqual();
    assertThat(a.tree()).isEqualTo(before);
  }

  @Test
  void aFullDiskPausesOnlyItsOwnMember() throws Exception {
    cluster.start();
    b.stop();
    cluster.minFreePercent = 100;
    b.start();
    b.awaitState(State.FULL);
    a.write("from-a", "1");
    b.write("from-b", "2");
    until(() -> c.has("from-a") && c.has("from-b") && b.status().failed() == 1);
    assertThat(b.has("from-a")).isFalse();
    b.stop();
    cluster.minFreePercent = 0;
    b.start();
    cluster.awaitEqual();
  }

  @Test
  void excludingFilesDeletesNothingAndIncludingThemFetchesThem() throws Exception {
    writeFiles(a, "cache", 3);
    cluster.start();
    b.stop();
    cluster.exclude = List.of("cache");
    b.start();
    b.shell("rm -r cache; echo x > later");
    until(() -> a.has("later"));
    b.stop();
    cluster.exclude = List.of();
    b.start();
    cluster.awaitEqual();
    assertThat(b.read("cache/2")).isEqualTo("cache2");
  }

  @Test
  void aCrashDoesNotTurnIdleTimeIntoLag() throws Exception {
    cluster.maxLag = Duration.ofSeconds(2);
    a.write("file", "x");
    cluster.start();
    long idle = System.currentTimeMillis() + cluster.maxLag.toMillis();
    until(
        () -> {
          // A copy of the open index has only what a crash would leave.
          a.shell("rm -rf ../crashed; cp -r ../data ../crashed");
          try (DirectoryIndex index = new DirectoryIndex(base.resolve("a/crashed/uploads.db"))) {
            return index.get(Variable.CAUGHT_UP) > idle;
          }
        });
  }

  @Test
  void forgetsTrashFilesThatWereDeletedJustBeforeACrash() throws Exception {
    writeFiles(a, "d", 3);
    cluster.start();
    a.shell("rm d/0 d/1");
    until(() -> b.status().trashFiles() == 2);
    String dropped =
        b.directory.listKept("d/0", false).files().stream()
            .filter(each -> each.member().equals("b"))
            .findAny()
            .orElseThrow()
            .location();
    b.stop();
    Files.delete(b.root.resolve(dropped));
    b.start();
    until(() -> b.status().trashFiles() == 1);
  }
}
