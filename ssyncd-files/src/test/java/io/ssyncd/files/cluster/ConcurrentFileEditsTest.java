package io.ssyncd.files.cluster;

import static io.ssyncd.files.cluster.FilesCluster.SET;
import static io.ssyncd.files.cluster.FilesCluster.awaitThat;
import static io.ssyncd.node.TestCluster.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.ConflictDismissalResult;
import io.ssyncd.files.FileSetVersion.RolloutState;
import io.ssyncd.files.UnpublishablePath;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests concurrent edits on several members, and the warnings about edits that are moved to
 * conflict copies.
 */
@Tag("files")
@Tag("short")
class ConcurrentFileEditsTest {
  private static final List<String> HOLDERS = List.of("a", "b", "c");
  private static final List<String> ALL = List.of("a", "b", "c", "w");

  @TempDir Path directory;
  private FilesCluster cluster;

  @AfterEach
  void tearDown() {
    cluster.close();
  }

  private void startCluster(boolean auto) throws Exception {
    cluster = new FilesCluster(directory, auto, "a", "b", "c", "w").start();
    cluster.editAndPublish("a", "index", "first");
    cluster.awaitConvergence(HOLDERS);
  }

  private List<String> warningTexts(String member, String code) {
    return cluster.sets(member).warnings().stream()
        .filter(warning -> warning.code().equals(code))
        .map(Warning::text)
        .toList();
  }

  private void awaitConflictCopyWarning(String... parts) {
    for (String member : ALL) {
      awaitThat(
          member + " reports " + List.of(parts),
          () ->
              warningTexts(member, "files-displaced").stream()
                  .anyMatch(text -> List.of(parts).stream().allMatch(text::contains)));
    }
  }

  private void awaitWarningCleared(String code) {
    awaitThat(
        "no " + code, () -> ALL.stream().allMatch(member -> warningTexts(member, code).isEmpty()));
  }

  private void createConflictOnMemberB() {
    cluster.host("b").edit("index", "of b");
    cluster.editAndPublish("a", "index", "of a");
    awaitConflictCopyWarning(
        "on b, the edit of index", "changed the same path", "/srv/web/aside/0/index");
  }

  @Test
  void everyMemberWarnsUntilFileSetIsFirstPublished() throws Exception {
    cluster = new FilesCluster(directory, true, "a", "b", "c", "w").start();
    awaitThat(
        "all warn",
        () ->
            ALL.stream().noneMatch(member -> warningTexts(member, "files-not-started").isEmpty()));
    cluster.editAndPublish("a", "index", "first");
    awaitWarningCleared("files-not-started");
  }

  @Test
  void reportsUnpublishableFilesOnlyOnMemberThatHasThem() throws Exception {
    startCluster(true);
    cluster.host("b").withheld =
        List.of(new UnpublishablePath("shop.key", UnpublishablePath.UnpublishableReason.ACL));
    assertThat(warningTexts("b", "files-withheld")).singleElement().asString().contains("shop.key");
    assertThat(cluster.sets("b").unpublishablePaths().get(SET)).hasSize(1);
    assertThat(cluster.sets("a").unpublishablePaths().get(SET)).isEmpty();
  }

  @Test
  void mergesConcurrentEditsOfDifferentFilesWithoutConflict() throws Exception {
    startCluster(true);
    HOLDERS.forEach(member -> cluster.host(member).edit(member, "of " + member));
    awaitThat(
        "all are live",
        () -> cluster.host("a").liveFiles().size() == 4 && cluster.hasConverged(HOLDERS));
    assertThat(HOLDERS).allMatch(member -> cluster.host(member).conflictCopies.isEmpty());
  }

  @Test
  void witnessCanDismissConflictWarningOfAnotherMember() throws Exception {
    startCluster(false);
    createConflictOnMemberB();
    awaitThat(
        "b is ready", () -> Readiness.READY.equals(cluster.sets("b").readiness().get("files web")));
    assertThat(cluster.sets("b").conflictCopyCounts()).containsEntry(SET, 1);

    assertThat(cluster.sets("w").dismissConflictCopies(SET))
        .succeedsWithin(AWAIT_TIMEOUT)
        .isEqualTo(List.of(new ConflictDismissalResult("b", 1, null)));
    awaitWarningCleared("files-displaced");
  }

  @Test
  void conflictWarningClearsOnceTheOverwrittenEditIsPublished() throws Exception {
    startCluster(false);
    createConflictOnMemberB();
    cluster.awaitCurrentVersion("c");
    cluster.editAndPublish("c", "index", "of b");
    awaitWarningCleared("files-displaced");
  }

  @Test
  void conflictWarningCannotBeDismissedWhileAffectedMemberIsDown() throws Exception {
    startCluster(false);
    createConflictOnMemberB();
    cluster.kill("b");
    assertThat(cluster.sets("a").dismissConflictCopies(SET))
        .succeedsWithin(AWAIT_TIMEOUT)
        .satisfies(
            results ->
                assertThat(results).singleElement().matches(result -> result.error() != null));
    assertThat(warningTexts("a", "files-displaced")).hasSize(1);
    cluster.restart("b");
    awaitConflictCopyWarning("on b, the edit of index");
  }

  @Test
  void clearsConflictWhenPeerAlreadyPublishedTheSameEdit() throws Exception {
    startCluster(false);
    cluster.kill("b");
    cluster.host("b").edit("index", "step 1");
    cluster.editAndPublish("a", "index", "step 1");
    cluster.editAndPublish("a", "index", "step 2");
    cluster.restart("b");
    cluster.awaitConvergence(HOLDERS);
    awaitThat(
        "b has no copy",
        () ->
            cluster
                .sets("b")
                .localFileSetsOrThrow()
                .findWorker(SET)
                .localDirectory()
                .listOverwrittenLocalEdits()
                .isEmpty());
    assertThat(cluster.host("b").conflictCopies).containsExactly(Map.of("index", "step 1"));
  }

  @Test
  void rollbackWarnsAboutUndoneEditsAndKeepsUnrelatedEdits() throws Exception {
    startCluster(false);
    cluster.host("b").edit("index", "crash c");
    cluster.host("b").edit("draft", "pending");
    assertThat(cluster.editAndPublish("a", "index", "crash c").state())
        .isEqualTo(RolloutState.BACK);
    awaitConflictCopyWarning("on a, the edit of index", "rolled back");
    awaitConflictCopyWarning("on b, the edit of index", "rolled back");
    assertThat(cluster.host("b").liveFiles())
        .isEqualTo(Map.of("index", "first", "draft", "pending"));
    assertThat(cluster.host("c").conflictCopies).isEmpty();
  }

  @Test
  void movesLocalEditToConflictCopyIfItFailsCheckCommand() throws Exception {
    startCluster(false);
    cluster.host("b").edit("draft", "refuse b");
    assertThat(cluster.editAndPublish("a", "index", "second").state())
        .isEqualTo(RolloutState.PROVEN);
    awaitConflictCopyWarning("on b, the edit of draft", "did not pass the check");
    assertThat(cluster.host("b").filesLoadedByService()).isEqualTo(Map.of("index", "second"));
  }

  @Test
  void localEditThatBreaksReloadBecomesConflictCopy() throws Exception {
    startCluster(false);
    cluster.host("b").edit("draft", "crash b");
    assertThat(cluster.editAndPublish("a", "index", "second").state()).isEqualTo(RolloutState.BACK);
    awaitConflictCopyWarning("on b, the edit of draft", "could not reload");
    cluster.awaitConvergence(HOLDERS);
  }

  @Test
  void restoreCommandsWarnAboutOverwrittenLocalEdits() throws Exception {
    startCluster(false);
    cluster.editAndPublish("a", "index", "second");
    cluster.awaitCurrentVersion("b");
    cluster.host("b").edit("one", "draft");
    assertThat(cluster.sets("b").republishEarlierVersion(SET, 0)).succeedsWithin(AWAIT_TIMEOUT);
    awaitConflictCopyWarning("on b, the edit of one", "files restore or");
    cluster.host("b").edit("two", "draft");
    assertThat(cluster.sets("b").installLastLocallyStoredVersion(SET))
        .succeedsWithin(AWAIT_TIMEOUT);
    awaitConflictCopyWarning("on b, the edit of two", "--last-known");
  }
}
