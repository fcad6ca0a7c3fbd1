package io.ssyncd.files.cluster;

import static io.ssyncd.files.cluster.FilesCluster.awaitThat;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSetVersion.RolloutState;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests recovery when a member crashes after proposing a file set version but before recording
 * locally that it published the version.
 */
class LocallyPublishedVersionTrackerTest {
  @TempDir Path directory;
  private FilesCluster cluster;

  @BeforeEach
  void setUp() throws Exception {
    cluster = new FilesCluster(directory, false, "a", "b", "c").start();
    cluster.editAndPublish("a", "index", "first");
    cluster.awaitConvergence(List.of("a", "b", "c"));
  }

  @AfterEach
  void tearDown() {
    cluster.close();
  }

  private void proposeOnBAndCrash(String text, RolloutState outcome) {
    cluster.host("b").scheduleCrashAt("acknowledge");
    cluster.host("b").edit("index", text);
    var unused = cluster.publish("b");
    awaitThat("b is dead", cluster.host("b")::isDead);
    cluster.kill("b");
    awaitThat(
        "the version is " + outcome,
        () -> {
          List<FileSetVersion> all =
              cluster
                  .sets("a")
                  .localFileSetsOrThrow()
                  .sharedDependencies()
                  .table()
                  .historyOf(FilesCluster.SET)
                  .all();
          return all.get(all.size() - 1).state() == outcome;
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("files")
  void keepsFileEditMadeBetweenCrashAndRestart(boolean anotherVersionFollows) throws Exception {
    proposeOnBAndCrash("second", RolloutState.PROVEN);
    cluster.host("b").edit("index", "first");
    if (anotherVersionFollows) {
      assertThat(cluster.editAndPublish("a", "page", "new").state()).isEqualTo(RolloutState.PROVEN);
    }
    cluster.restart("b");
    awaitThat("b follows", () -> cluster.host("b").version() == cluster.host("a").version());
    assertThat(cluster.host("b").liveFiles()).containsEntry("index", "first");
    assertThat(cluster.host("b").conflictCopies).isEmpty();
  }

  @Test
  @Tag("files")
  @Tag("short")
  void restartedPublisherSavesConflictCopyOfItsRolledBackEdit() throws Exception {
    proposeOnBAndCrash("crash c", RolloutState.BACK);
    cluster.host("b").edit("index", "later");
    cluster.restart("b");
    awaitThat(
        "b reports it",
        () -> cluster.sets("b").conflictCopyCounts().equals(Map.of(FilesCluster.SET, 1)));
    assertThat(cluster.host("b").conflictCopies).containsExactly(Map.of("index", "crash c"));
    assertThat(cluster.host("b").liveFiles()).containsEntry("index", "later");
  }
}
