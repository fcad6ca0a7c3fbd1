package io.ssyncd.source.recent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.node.StandbyIntake;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.nio.file.Files;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that rows removed from an xt_recent table are replicated as deletions, while a re-created
 * table is refilled from the replicated state.
 */
@Tag("xt-recent")
@Tag("short")
class MissingRowsTest extends RecentSourceFixture {
  @Test
  void deletesRecordWhenOneRowDisappearsFromKernelTable() {
    startWith(ParsedRecentRows.formatRow(A, 64, then), ParsedRecentRows.formatRow(B, 64, then));
    files.set("T", ParsedRecentRows.formatRow(B, 64, then));

    await().until(() -> replicatedEntry(A) == null);
    assertThat(intake.acceptedMutations()).containsExactly(new Mutation.Delete(key(A)));
    assertThat(replicatedEntry(B)).isNotNull();
  }

  /**
   * Regression test: an emptied table was treated as an accident and refilled, which blocked
   * clients that an operator had unblocked.
   */
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 9})
  void emptyingAKernelTableDeletesItsReplicatedEntries(int rows) {
    startWith(
        IntStream.range(0, rows)
            .mapToObj(i -> ParsedRecentRows.formatRow(ParsedRecentRows.v4(10, 1, 0, i), 0, then))
            .toArray(String[]::new));
    files.set("T");

    await().until(() -> replicatedCount() == 0);
    awaitTwoPolls();
    assertThat(intake.restoreRequestCount()).isZero();
    assertThat(intake.acceptedMutations())
        .hasSize(rows)
        .allMatch(m -> m instanceof Mutation.Delete);
    assertThat(source.status().warnings()).isEmpty();
  }

  @Test
  void replicatesRowDeletionEvenIfAnotherRowIsAddedBetweenPolls() {
    startWith(ParsedRecentRows.formatRow(A, 0, then));
    files.set("T", ParsedRecentRows.formatRow(B, 0, then + 1));

    await().until(() -> replicatedEntry(A) == null && replicatedEntry(B) != null);
    files.set(
        "T",
        ParsedRecentRows.formatRow(A, 0, then + 2),
        ParsedRecentRows.formatRow(B, 0, then + 1));
    await().until(() -> replicatedEntry(A) != null);
    assertThat(intake.restoreRequestCount()).isZero();
  }

  @Test
  void standbyLeavesTheDetectionOfAFlushToTheSink() {
    startWith(ParsedRecentRows.formatRow(A, 0, then));
    source.stop();
    files.set("T");

    source.startReportingLocalChangesAsFollower(
        new StandbyIntake() {
          @Override
          public void offer(SessionRecord record) {}

          @Override
          public TableView replicatedState() {
            return intake.table();
          }
        },
        0);
    awaitTwoPolls();
    source.stop();

    assertThat(tables.table("T").knownRows()).isEqualTo(1);
  }

  @Test
  void requestsTheRestoreOfATableWhoseRecreationAnEarlierPollerSaw() throws Exception {
    files.set("T");
    KernelTable table = tables.table("T");
    assertThat(table.isAnew(files)).isFalse();
    table.truthFor(() -> true);
    files.recreate("T");
    assertThat(table.isAnew(files)).isTrue();

    source.start(intake);

    await().until(() -> intake.restoreRequestCount() == 1);
  }

  /** The source is stopped and restarted within one term when the leader rewrites another table. */
  @Test
  void leaderReplicatesDeletionMadeWhilePollingWasPaused() {
    startWith(ParsedRecentRows.formatRow(A, 0, then), ParsedRecentRows.formatRow(B, 0, then));
    boolean[] leaderTerm = {true};
    KernelTable table = tables.table("T");
    table.truthFor(() -> leaderTerm[0]);
    source.stop();
    files.set("T", ParsedRecentRows.formatRow(B, 0, then));
    source.start(intake);
    await().until(() -> replicatedEntry(A) == null);

    source.stop();
    leaderTerm[0] = false;
    files.set("T");
    source.start(intake);
    awaitTwoPolls();
    assertThat(replicatedEntry(B)).as("missing in a kernel that was not the truth").isNotNull();
  }

  @Test
  void leaderRestoresRowsThatDisappearedBeforeTheVipArrived() {
    startWith(ParsedRecentRows.formatRow(A, 0, then), ParsedRecentRows.formatRow(B, 0, then));
    KernelTable table = tables.table("T");
    table.truthFor(() -> true);
    source.stop();
    table.enterStandby();
    files.set("T", ParsedRecentRows.formatRow(B, 0, then));

    source.start(intake);

    await().until(() -> intake.restoreRequestCount() == 1);
    files.set("T");
    await().until(() -> replicatedEntry(B) == null);
    assertThat(intake.acceptedMutations()).containsExactly(new Mutation.Delete(key(B)));
  }

  @Test
  void leaderDeletesRowsThatAFullTableEvictedBeforeTheFirstScan() throws IOException {
    Files.writeString(module.resolve("parameters/ip_list_tot"), "2\n");
    startWith(ParsedRecentRows.formatRow(A, 0, then), ParsedRecentRows.formatRow(B, 0, then));
    KernelTable table = tables.table("T");
    table.truthFor(() -> true);
    source.stop();
    table.enterStandby();
    files.set("T", ParsedRecentRows.formatRow(B, 0, then), ParsedRecentRows.formatRow(C, 64, then));

    source.start(intake);

    await().until(() -> replicatedEntry(A) == null && replicatedEntry(C) != null);
    assertThat(intake.restoreRequestCount()).isZero();
  }

  @Test
  void staleKernelRowDoesNotRecreateEntryDeletedByTheCluster() {
    intake.applyAsIfCommittedByAnotherMember(
        new Mutation.Put(new RecentEntry(key(A), 0, System.currentTimeMillis())));
    intake.applyAsIfCommittedByAnotherMember(new Mutation.Delete(key(A)));
    files.set("T", ParsedRecentRows.formatRow(A, 0, then), ParsedRecentRows.formatRow(B, 0, then));
    source.start(intake);
    await().until(() -> replicatedEntry(B) != null);
    awaitTwoPolls();
    assertThat(replicatedEntry(A)).isNull();

    files.set(
        "T",
        ParsedRecentRows.formatRow(A, 0, then, kernel.jiffies() + 250),
        ParsedRecentRows.formatRow(B, 0, then));
    await().until(() -> replicatedEntry(A) != null);
  }

  @Test
  void doesNotResurrectPurgedRowAtStartup() {
    intake.recordClearOrPurgeTime(key(A).scope(), System.currentTimeMillis());
    files.set(
        "T",
        ParsedRecentRows.formatRow(A, 0, then),
        ParsedRecentRows.formatRow(B, 0, kernel.jiffies() + 250));
    source.start(intake);
    await().until(() -> replicatedEntry(B) != null);
    awaitTwoPolls();
    assertThat(replicatedEntry(A)).isNull();
  }

  @Test
  void resyncDoesNotResurrectPurgedRow() {
    intake.recordClearOrPurgeTime(key(A).scope(), System.currentTimeMillis());
    files.set("T", ParsedRecentRows.formatRow(A, 64, then));
    source.start(intake);
    awaitTwoPolls();

    source.resync();
    awaitTwoPolls();

    assertThat(replicatedEntry(A)).isNull();
  }

  @Test
  void restoresReplicatedEntriesWhenKernelTableIsRecreated() {
    startWith(ParsedRecentRows.formatRow(A, 64, then), ParsedRecentRows.formatRow(B, 64, then));
    files.recreate("T");

    await().until(() -> intake.restoreRequestCount() == 1);
    awaitTwoPolls();
    assertThat(intake.acceptedMutations()).isEmpty();
    assertThat(replicatedCount()).isEqualTo(2);
    assertThat(source.status().warnings()).extracting("code").contains("table-emptied");
  }

  @Test
  void keepsReplicatedEntriesIfKernelTableIsRecreatedBetweenPolls() {
    startWith(
        ParsedRecentRows.formatRow(A, 64, then), ParsedRecentRows.formatRow(B, 64, then, then + 1));
    files.recreate(
        "T",
        ParsedRecentRows.formatRow(B, 64, then + 500),
        ParsedRecentRows.formatRow(C, 64, then + 501));

    await().until(() -> intake.restoreRequestCount() == 1);
    awaitTwoPolls();
    assertThat(replicatedCount()).isEqualTo(3);
    assertThat(intake.acceptedMutations()).allMatch(m -> m instanceof Mutation.Put);
  }

  @Test
  void clearCommandDeletesReplicatedEntriesWithoutAWarning() {
    startWith(ParsedRecentRows.formatRow(A, 64, then), ParsedRecentRows.formatRow(B, 64, then));
    KernelTable table = tables.table("T");
    table.lock().lock();
    try {
      files.set("T");
      table.cleared();
      source.cleared("T");
    } finally {
      table.lock().unlock();
    }
    awaitTwoPolls();

    assertThat(intake.acceptedMutations())
        .containsExactly(new Mutation.ClearScope(Scope.table("T")));
    assertThat(replicatedCount()).isZero();
    assertThat(intake.restoreRequestCount()).isZero();
    assertThat(source.status().warnings()).isEmpty();
  }

  @Test
  void recreatedTableTriggersOnlyOneRestoreRequest() {
    startWith(ParsedRecentRows.formatRow(A, 64, then), ParsedRecentRows.formatRow(B, 64, then));
    files.recreate("T");
    await().until(() -> intake.restoreRequestCount() == 1);

    source.stop();
    source.start(intake);
    awaitTwoPolls();
    assertThat(intake.restoreRequestCount()).isEqualTo(1);
    assertThat(replicatedCount()).isEqualTo(2);
  }

  @Test
  void requestsOnlyOneRestoreWhenTableIsRecreatedRepeatedly() {
    startWith(ParsedRecentRows.formatRow(A, 64, then), ParsedRecentRows.formatRow(B, 64, then));
    for (int i = 0; i < 5; i++) {
      files.recreate("T");
      awaitTwoPolls();
      files.set("T", ParsedRecentRows.formatRow(A, 64, then + i));
      awaitTwoPolls();
    }
    assertThat(intake.restoreRequestCount()).isEqualTo(1);
    assertThat(replicatedCount()).isEqualTo(2);
  }

  @Test
  void keepsReplicatedEntriesWhenXtRecentModuleIsUnloaded() {
    startWith(ParsedRecentRows.formatRow(A, 64, then));
    files.setModuleLoaded(false);

    await().until(() -> !source.status().connected());
    assertThat(source.status().warnings()).extracting("code").contains("xt-recent-missing");
    files.setModuleLoaded(true);
    await().until(() -> source.status().connected() && intake.restoreRequestCount() == 1);
    assertThat(replicatedCount()).isEqualTo(1);
  }
}
