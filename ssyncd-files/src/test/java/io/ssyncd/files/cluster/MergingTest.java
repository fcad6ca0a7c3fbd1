package io.ssyncd.files.cluster;

import static io.ssyncd.files.cluster.FilesCluster.SET;
import static io.ssyncd.files.cluster.FilesCluster.awaitThat;
import static io.ssyncd.node.TestCluster.PATIENCE;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.Dismissal;
import io.ssyncd.files.FileSetVersion.State;
import io.ssyncd.files.WithheldPath;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests concurrent edits on several members, and the warnings about edits that are moved to
 * conflict copies.
 */
class MergingTest {
  private static final List<String> HOLDERS = List.of("a", "b", "c");
  private static final List<String> ALL = List.of("a", "b", "c", "w");

  @TempDir Path directory;
  private FilesCluster cluster;

  @AfterEach
  void end() {
    cluster.close();
  }

  private void begin(boolean auto) throws Exception {
    cluster = new FilesCluster(directory, auto, "a", "b", "c", "w").start();
    cluster.publish("a", "index", "first");
    cluster.awaitEqual(HOLDERS);
  }

  private List<String> texts(String member, String code) {
    return cluster.sets(member).warnings().stream()
        .filter(warning -> warning.code().equals(code))
        .map(Warning::text)
        .toList();
  }

  private void awaitDisplaced(String... parts) {
    for (String member : ALL) {
      awaitThat(
          member + " reports " + List.of(parts),
          () ->
              texts(member, "files-displaced").stream()
                  .anyMatch(text -> List.of(parts).stream().allMatch(text::contains)));
    }
  }

  private void awaitNone(String code) {
    awaitThat("no " + code, () -> ALL.stream().allMatch(member -> texts(member, code).isEmpty()));
  }

  private void conflictOnB() {
    cluster.host("b").edit("index", "of b");
    cluster.publish("a", "index", "of a");
    awaitDisplaced("on b, the edit of index", "changed the same path", "/srv/web/aside/0/index");
  }

  @Test
  void aSetWithoutAVersionWarnsOnEveryMember() throws Exception {
    cluster = new FilesCluster(directory, true, "a", "b", "c", "w").start();
    awaitThat(
        "all warn",
        () -> ALL.stream().noneMatch(member -> texts(member, "files-not-started").isEmpty()));
    cluster.publish("a", "index", "first");
    awaitNone("files-not-started");
  }

  @Test
  void withheldFilesAreNamedAndCountedOnTheirMember() throws Exception {
    begin(true);
    cluster.host("b").withheld = List.of(new WithheldPath("shop.key", WithheldPath.Cause.ACL));
    assertThat(texts("b", "files-withheld")).singleElement().asString().contains("shop.key");
    assertThat(cluster.sets("b").withheldPaths().get(SET)).hasSize(1);
    assertThat(cluster.sets("a").withheldPaths().get(SET)).isEmpty();
  }

  @Test
  void editsOfDifferentFilesAllGoLive() throws Exception {
    begin(true);
    HOLDERS.forEach(member -> cluster.host(member).edit(member, "of " + member));
    awaitThat(
        "all are live", () -> cluster.host("a").live().size() == 4 && cluster.isEqual(HOLDERS));
    assertThat(HOLDERS).allMatch(member -> cluster.host(member).conflictCopies.isEmpty());
  }

  @Test
  void aConflictIsReportedEverywhereUntilAWitnessDismissesIt() throws Exception {
    begin(false);
    conflictOnB();
    awaitThat(
        "b is ready", () -> Readiness.READY.equals(cluster.sets("b").readiness().get("files web")));
    assertThat(cluster.sets("b").conflictCopyCounts()).containsEntry(SET, 1);

    assertThat(cluster.sets("w").dismiss(SET))
        .succeedsWithin(PATIENCE)
        .isEqualTo(List.of(new Dismissal("b", 1, null)));
    awaitNone("files-displaced");
  }

  @Test
  void aProvenVersionWithTheContentEndsTheWarning() throws Exception {
    begin(false);
    conflictOnB();
    cluster.awaitVersion("c");
    cluster.publish("c", "index", "of b");
    awaitNone("files-displaced");
  }

  @Test
  void theWarningOutlastsAnOutageOfTheMemberWithTheCopy() throws Exception {
    begin(false);
    conflictOnB();
    cluster.kill("b");
    assertThat(cluster.sets("a").dismiss(SET))
        .succeedsWithin(PATIENCE)
        .satisfies(
            results ->
                assertThat(results).singleElement().matches(result -> result.error() != null));
    assertThat(texts("a", "files-displaced")).hasSize(1);
    cluster.restart("b");
    awaitDisplaced("on b, the edit of index");
  }

  @Test
  void anEditThatASkippedVersionContainsIsNoConflict() throws Exception {
    begin(false);
    cluster.kill("b");
    cluster.host("b").edit("index", "step 1");
    cluster.publish("a", "index", "step 1");
    cluster.publish("a", "index", "step 2");
    cluster.restart("b");
    cluster.awaitEqual(HOLDERS);
    awaitThat(
        "b has no copy",
        () -> cluster.sets("b").requireStarted().find(SET).tree().displacedEdits().isEmpty());
    assertThat(cluster.host("b").conflictCopies).containsExactly(Map.of("index", "step 1"));
  }

  @Test
  void aRollBackIsReportedByEveryMemberThatMadeTheEditAndLeavesOtherEdits() throws Exception {
    begin(false);
    cluster.host("b").edit("index", "crash c");
    cluster.host("b").edit("draft", "pending");
    assertThat(cluster.publish("a", "index", "crash c").state()).isEqualTo(State.BACK);
    awaitDisplaced("on a, the edit of index", "rolled back");
    awaitDisplaced("on b, the edit of index", "rolled back");
    assertThat(cluster.host("b").live()).isEqualTo(Map.of("index", "first", "draft", "pending"));
    assertThat(cluster.host("c").conflictCopies).isEmpty();
  }

  @Test
  void editsThatFailTheCheckDoNotBlockAVersionAndNeverReachTheService() throws Exception {
    begin(false);
    cluster.host("b").edit("draft", "refuse b");
    assertThat(cluster.publish("a", "index", "second").state()).isEqualTo(State.PROVEN);
    awaitDisplaced("on b, the edit of draft", "did not pass the check");
    assertThat(cluster.host("b").service()).isEqualTo(Map.of("index", "second"));
  }

  @Test
  void editsThatBreakTheReloadOfAProvenVersionAreDisplaced() throws Exception {
    begin(false);
    cluster.host("b").edit("draft", "crash b");
    assertThat(cluster.publish("a", "index", "second").state()).isEqualTo(State.BACK);
    awaitDisplaced("on b, the edit of draft", "could not reload");
    cluster.awaitEqual(HOLDERS);
  }

  @Test
  void restoresReportTheEditsThatTheyReplace() throws Exception {
    begin(false);
    cluster.publish("a", "index", "second");
    cluster.awaitVersion("b");
    cluster.host("b").edit("one", "draft");
    assertThat(cluster.sets("b").restore(SET, 0)).succeedsWithin(PATIENCE);
    awaitDisplaced("on b, the edit of one", "files restore or");
    cluster.host("b").edit("two", "draft");
    assertThat(cluster.sets("b").restoreLastKnown(SET)).succeedsWithin(PATIENCE);
    awaitDisplaced("on b, the edit of two", "--last-known");
  }
}
