package io.ssyncd.files.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.FileSetVersion.RolloutState;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.TreeEntry;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a rollback saves a conflict copy of a local edit that was identical to the version
 * another member published.
 */
class DuplicateLocalEditsTest {
  private static final List<String> MEMBERS = List.of("a", "b", "c");

  @Test
  @Tag("files")
  void rollbackSavesConflictCopyOnEveryMemberThatMadeTheEdit(@TempDir Path directory)
      throws Exception {
    try (FilesCluster cluster = new FilesCluster(directory, false, "a", "b", "c").start()) {
      cluster.editAndPublish("a", "index", "hello");
      cluster.awaitConvergence(MEMBERS);

      cluster.host("b").edit("page", "crash c");
      assertThat(cluster.editAndPublish("a", "page", "crash c").state())
          .isEqualTo(RolloutState.BACK);
      MEMBERS.forEach(cluster::awaitCurrentVersion);
      cluster.awaitConvergence(MEMBERS);

      assertThat(cluster.host("a").conflictCopies).containsExactly(Map.of("page", "crash c"));
      assertThat(cluster.host("b").conflictCopies).containsExactly(Map.of("page", "crash c"));
      assertThat(cluster.host("c").conflictCopies).isEmpty();
    }
  }

  @Test
  void newModificationTimeAloneCountsAsLocalEdit() {
    Manifest outgoing = file("new", 2);

    assertThat(
            DuplicateLocalEdits.wouldReplaceLocallyTouchedFile(
                outgoing, file("new", 3), file("old", 1)))
        .isTrue();
    assertThat(
            DuplicateLocalEdits.wouldReplaceLocallyTouchedFile(
                outgoing, file("new", 3), Manifest.EMPTY))
        .isTrue();
    assertThat(
            DuplicateLocalEdits.wouldReplaceLocallyTouchedFile(outgoing, outgoing, file("old", 1)))
        .isFalse();
    assertThat(
            DuplicateLocalEdits.wouldReplaceLocallyTouchedFile(
                outgoing, file("new", 3), file("new", 1)))
        .isFalse();
  }

  private static Manifest file(String text, long modifiedMs) {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    return new Manifest(
        List.of(
            new TreeEntry(
                "page",
                TreeEntry.Type.FILE,
                0644,
                "root",
                "root",
                modifiedMs,
                bytes.length,
                Hash.of(bytes),
                null)));
  }
}
