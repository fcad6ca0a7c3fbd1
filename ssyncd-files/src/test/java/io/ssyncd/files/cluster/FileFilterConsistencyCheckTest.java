package io.ssyncd.files.cluster;

import static io.ssyncd.files.cluster.FilesCluster.SET;
import static io.ssyncd.files.cluster.FilesCluster.awaitThat;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.files.FileSetVersion.RolloutState;
import io.ssyncd.node.ClusterLink;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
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
  void publishesANoticeThatIsLongEnoughForRelease130() throws Exception {
    try (FilesCluster cluster = new FilesCluster(dir, false, "a", "b", "w")) {
      cluster.start();
      cluster.editAndPublish("a", "index", "hello");
      ClusterLink link = cluster.sets("a").localFileSetsOrThrow().sharedDependencies().link();
      awaitThat("a has the notice of b", () -> link.notices().containsKey("b"));
      assertThat(link.notices().get("b").length()).isEqualTo(9);
    }
  }
}
