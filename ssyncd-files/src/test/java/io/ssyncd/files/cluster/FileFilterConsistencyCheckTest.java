package io.ssyncd.files.cluster;

import static io.ssyncd.files.cluster.FilesCluster.SET;
import static io.ssyncd.files.cluster.FilesCluster.awaitThat;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.files.FileSetVersion.RolloutState;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("files")
class FileFilterConsistencyCheckTest {
  @TempDir Path dir;

  private static void awaitAgreementWithB(FilesCluster cluster) {
    Path stateFile = cluster.stateDirectory("a").resolve(SET + ".set");
    awaitThat(
        "a has stored the report of b",
        () -> Files.exists(stateFile) && Files.readString(stateFile).contains("agreed.b"));
  }

  @Test
  void refusesToPublishUntilMembersAgreeOnIncludePatterns() throws Exception {
    try (FilesCluster cluster = new FilesCluster(dir, false, "a", "b", "w").start()) {
      cluster.kill("b");
      cluster.only = List.of("index");
      cluster.sets("a").reconfigure(cluster.fileSetWithExcludes());
      awaitThat("a has only", () -> !cluster.sets("a").status().get(0).set().only().isEmpty());

      assertThatThrownBy(() -> cluster.editAndPublish("a", "index", "hello"))
          .hasMessageMatching(".*only.* (differs on|is the same on) b\\b.*");

      cluster.restart("b");
      awaitAgreementWithB(cluster);
      assertThat(cluster.editAndPublish("a", "index", "hello").state())
          .isEqualTo(RolloutState.PROVEN);
    }
  }

  @Test
  void restartedLeaderPublishesFilesWhileAnotherMemberIsOffline() throws Exception {
    try (FilesCluster cluster = new FilesCluster(dir, false, "a", "b", "w")) {
      cluster.only = List.of("index");
      cluster.start();
      awaitAgreementWithB(cluster);
      cluster.kill("b");
      cluster.kill("a");
      cluster.restart("a");
      cluster.nodes.electAndAwaitIngest("a");

      assertThat(cluster.editAndPublish("a", "index", "hello").state())
          .isEqualTo(RolloutState.PROVEN);
    }
  }

  @Test
  void publishesName4913OnlyWhileAllMembersAreUpgraded() throws Exception {
    try (FilesCluster cluster = new FilesCluster(dir, false, "a", "b", "c")) {
      cluster.olderReleases = Set.of("c");
      cluster.start();
      cluster.editAndPublish("a", "index", "hello");
      awaitThat("a has stored that b is upgraded", () -> upgradedMembers(cluster).contains("b"));
      assertThat(cluster.host("a").vimProbeNamePublishable).isFalse();

      cluster.kill("c");
      cluster.olderReleases = Set.of();
      cluster.restart("c");
      awaitThat("a publishes 4913", () -> cluster.host("a").vimProbeNamePublishable);

      cluster.kill("c");
      cluster.kill("a");
      cluster.host("a").vimProbeNamePublishable = false;
      cluster.restart("a");
      awaitThat("a remembers c", () -> cluster.host("a").vimProbeNamePublishable);

      cluster.olderReleases = Set.of("c");
      cluster.restart("c");
      awaitThat("a notices the downgrade", () -> !cluster.host("a").vimProbeNamePublishable);
    }
  }

  private static List<String> upgradedMembers(FilesCluster cluster) {
    return new FileSetStateFile(cluster.stateDirectory("a").resolve(SET + ".set"))
        .upgradedMembers();
  }

  @Test
  void refusesDeletionOfName4913OnlyFromOlderRelease() throws Exception {
    try (FilesCluster cluster = new FilesCluster(dir, false, "a", "b", "w")) {
      cluster.olderReleases = Set.of("b");
      cluster.start();
      cluster.host("a").edit("index", "hello");
      cluster.editAndPublish("a", "4913", "order");
      cluster.awaitCurrentVersion("b");
      awaitThat(
          "a has the notice of b",
          () ->
              cluster
                  .sets("a")
                  .localFileSetsOrThrow()
                  .sharedDependencies()
                  .link()
                  .notices()
                  .containsKey("b"));

      cluster.host("b").delete("4913");
      assertThat(cluster.publish("b").join().why())
          .startsWith("a: the version would delete 4913")
          .endsWith("Upgrade b");
      assertThat(cluster.host("a").liveFiles()).containsEntry("4913", "order");

      cluster.awaitCurrentVersion("a");
      cluster.host("a").delete("4913");
      assertThat(cluster.publish("a").join().state()).isEqualTo(RolloutState.PROVEN);
    }
  }
}
