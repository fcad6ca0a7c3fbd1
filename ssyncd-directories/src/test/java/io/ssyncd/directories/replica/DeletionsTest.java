package io.ssyncd.directories.replica;

import static io.ssyncd.directories.replica.LocalCluster.until;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.directories.DirectoryStatus.State;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("directories")
class DeletionsTest extends ClusterFixture {
  @ParameterizedTest
  @ValueSource(
      strings = {"chmod -R g+w *", "find * -exec touch {} +", "setfacl -R -m u:daemon:r *"})
  void onlyAChangeOfContentsWinsAgainstADeletionOrRename(String command) throws Exception {
    cluster.start();
    for (String directory : List.of("erased", "renamed", "edited", "other")) {
      writeFiles(a, directory, 2);
    }
    cluster.awaitEqual();
    c.isolated = true;
    a.shell("rm -r erased edited; mv renamed moved");
    long bytes = c.status().bytes();
    c.write("edited/0", "much longer than before");
    until(() -> b.tree().equals(a.tree()) && c.status().bytes() > bytes);
    c.shell(command);

    c.isolated = false;
    cluster.awaitEqual();

    assertThat(a.tree())
        .containsOnlyKeys(
            "edited/", "edited/0", "moved/", "moved/0", "moved/1", "other/", "other/0", "other/1");
    assertThat(kept(true)).isEmpty();
  }

  @Test
  void replicatesFilesThatAreCopiedBack() throws Exception {
    writeFiles(a, "album", 60);
    writeFiles(a, "other", 5);
    cluster.start();
    a.shell("cp -a album ../backup; rm -r album");
    cluster.awaitEqual();
    a.shell("cp -a ../backup album");
    cluster.awaitEqual();
    assertThat(b.tree()).hasSize(67);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aRenameToAPathThatIsTooLongDeletesNothing(boolean corrected) throws Exception {
    writeFiles(a, "album", 150);
    a.shell("mkdir other; cd other; touch x0 x1 x2");
    cluster.maxDeletePercent = 100;
    cluster.start();
    String descend =
        "top=$PWD; name=$(printf %0250d 0); for i in $(seq 16); do mkdir -p $name; cd -P $name;"
            + " done; ";
    a.shell(descend + "chmod -R g+w $top/album; mv $top/album $name");
    for (int i = 0; i < 2; i++) {
      until(() -> a.status().failed() > 0 && !a.status().scanning());
      String later = "other/x" + i;
      a.shell("mv " + later + " ..");
      until(() -> !b.has(later));
      assertThat(b.root.resolve("album").toFile().list()).hasSize(150);
      a.stop();
      a.start();
    }

    a.shell(descend + (corrected ? "mv $name $top/short; " : "") + "cd $top; rm -r $name");
    cluster.awaitEqual();
    assertThat(b.tree()).hasSize(corrected ? 153 : 2);
  }

  @Test
  void shortLivedFilesNeitherTripTheBrakeNorLeaveTombstones() throws Exception {
    writeFiles(a, "d", 3);
    cluster.start();
    writeFiles(a, "tmp", 150);
    cluster.awaitEqual();
    until(() -> b.status().files() == 153);
    c.stop();
    b.shell("rm -r tmp d/0");
    until(() -> a.status().files() == 2);
    a.write("later", "x");
    until(() -> b.status().files() == 3);
    assertThat(b.status().entries()).as("paths while a member lacks the tombstones").isEqualTo(156);

    c.start();
    until(() -> cluster.members.stream().allMatch(each -> each.status().entries() == 5));
    c.write("tmp/0", "again");
    cluster.awaitEqual();
    assertThat(a.tree()).containsOnlyKeys("d/", "d/1", "d/2", "later", "tmp/", "tmp/0");
  }

  @Test
  void holdsTheEmptyingOfATreeWithOnlyNewFiles() throws Exception {
    cluster.start();
    writeFiles(a, "d", 150);
    cluster.awaitEqual();
    a.shell("rm -r d");
    until(() -> a.status().held() == 150);
    assertThat(b.tree()).hasSize(151);
  }

  @Test
  void exemptFilesNeitherCountNorHideOtherDeletions() throws Exception {
    cluster.maxDeleteExempt = List.of("/cache");
    writeFiles(a, "cache/old", 300);
    writeFiles(a, "cache/new", 1500);
    writeFiles(a, "found", 110);
    cluster.start();
    b.shell("rm -r cache/old; mv found renamed");
    cluster.awaitEqual();

    c.shell("rm -r renamed");
    until(() -> c.status().held() == 110);
    assertThat(a.root.resolve("renamed").toFile().list()).hasSize(110);
  }

  @Test
  void newAttributesDoNotUndoAHeldDeletion() throws Exception {
    writeFiles(a, "d", 5);
    cluster.start();
    a.shell("rm -r d");
    a.awaitState(State.HELD);
    b.shell("chmod -R o-r d; echo x > later");
    until(() -> a.has("later"));
    assertThat(a.directory.confirm().count()).isEqualTo(5);
    cluster.awaitEqual();
    assertThat(b.tree()).containsOnlyKeys("later");
  }

  @Test
  void aNewUploadOfTheSameDataWinsAgainstAHeldDeletion() throws Exception {
    writeFiles(a, "d", 5);
    cluster.start();
    a.isolated = true;
    a.shell("rm -r d");
    a.awaitState(State.HELD);
    b.shell("rm d/0");
    until(() -> !c.has("d/0"));
    b.write("d/0", "d0");
    until(() -> c.has("d/0"));
    b.write("later", "x");

    a.isolated = false;
    until(() -> a.has("later"));
    a.directory.confirm();
    cluster.awaitEqual();
    assertThat(b.tree()).containsOnlyKeys("d/", "d/0", "later");
  }
}
