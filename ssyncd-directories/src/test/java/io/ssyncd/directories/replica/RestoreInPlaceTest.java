package io.ssyncd.directories.replica;

import static io.ssyncd.directories.replica.LocalCluster.until;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.directories.DirectoryStatus.State;
import java.io.Writer;
import java.nio.file.Files;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The tree of {@code c} changes while its daemon is stopped, and keeps its current marker. */
@Tag("directories")
class RestoreInPlaceTest extends ClusterFixture {
  @BeforeEach
  void startWithOldFiles() throws Exception {
    writeFiles(a, "img", 5);
    a.shell("head -c 1M /dev/urandom > video; touch -d 2020-01-01 video img/*");
    cluster.start();
  }

  /** Files get their times from a coarse clock, which must show what preceded the stop. */
  private void stopBetweenClockTicks() {
    awaitClockTick();
    c.stop();
    awaitClockTick();
  }

  private void awaitClockTick() {
    long now = System.currentTimeMillis();
    until(() -> Files.getLastModifiedTime(c.write("../clock", "x")).toMillis() > now);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "cp -a ../backup/. .",
        // This is what rsync -a --delete does.
        "cp -a ../backup/video .video; mv .video video"
      })
  void holdsWhatAnIncompleteBackupChanges(String restore) throws Exception {
    Map<String, String> before = a.tree();
    c.shell("cp -a . ../backup; truncate -s 300K ../backup/video; rm ../backup/img/0");
    stopBetweenClockTicks();
    c.shell(restore + "; rm img/0");
    c.start();
    until(() -> c.status().held() == 2 || !a.tree().equals(before));
    assertThat(a.tree()).isEqualTo(before);

    stopBetweenClockTicks();
    c.start();
    c.awaitState(State.HELD);
    c.directory.refill();
    cluster.awaitEqual();
    assertThat(c.tree()).isEqualTo(before);
  }

  @Test
  void rejoinsAfterAnOutdatedArchiveWasCutOff() throws Exception {
    c.shell("tar cf ../backup.tar img video");
    a.shell("echo newer >> img/0; rm img/1; mv img/2 renamed; chmod 600 img/3; chmod 700 img");
    cluster.awaitEqual();
    Map<String, String> before = a.tree();
    stopBetweenClockTicks();
    c.shell("rm renamed; ! head -c 500K ../backup.tar | tar x");
    c.start();
    awaitUndecided(c);
    choose(a);
    assertThat(a.tree()).isEqualTo(before);
    assertThat(a.directory.listKept("video", true).files()).hasSize(1);
  }

  @Test
  void replicatesOrdinaryChanges() throws Exception {
    c.shell("echo prepared > ../prepared");
    try (Writer unfinished = Files.newBufferedWriter(c.root.resolve("video"))) {
      unfinished.write("still open at the stop");
      unfinished.flush();
      until(() -> c.status().unpublished() > 0);
      stopBetweenClockTicks();
    }
    c.shell(
        "echo edit > img/0; mv img/1 img/2; mv ../prepared img/3; touch -d 2001-01-01 img/4;"
            + " chmod -R g+w .; chown -R $(id -u) .; setfacl -R -m u:daemon:r *");
    Map<String, String> expected = c.tree();
    c.start();
    cluster.awaitEqual();
    assertThat(a.tree()).isEqualTo(expected);
  }
}
