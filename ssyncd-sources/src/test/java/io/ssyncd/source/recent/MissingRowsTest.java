package io.ssyncd.source.recent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.Scope;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What is missing in a table was taken out of it; a table that was made anew is written back. */
class MissingRowsTest extends RecentSourceFixture {
  @Test
  void aRowThatVanishesWhileOthersStayIsDeleted() {
    startWith(Rows.print(A, 64, then), Rows.print(B, 64, then));
    files.set("T", Rows.print(B, 64, then));

    await().until(() -> held(A) == null);
    assertThat(intake.offered()).containsExactly(new Mutation.Delete(key(A)));
    assertThat(held(B)).isNotNull();
  }

  /** Taken for an accident, it was written back: who was let in again was blocked again. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 9})
  void whatIsTakenOutOfATableLeavesTheClusterThoughItWasTheLast(int rows) {
    startWith(
        IntStream.range(0, rows)
            .mapToObj(i -> Rows.print(Rows.v4(10, 1, 0, i), 0, then))
            .toArray(String[]::new));
    files.set("T");

    await().until(() -> held() == 0);
    looked();
    assertThat(intake.replacements()).isZero();
    assertThat(intake.offered()).hasSize(rows).allMatch(m -> m instanceof Mutation.Delete);
    assertThat(source.status().warnings()).isEmpty();
  }

  @Test
  void whoIsTakenOutWhileAnotherComesStaysOut() {
    startWith(Rows.print(A, 0, then));
    files.set("T", Rows.print(B, 0, then + 1));

    await().until(() -> held(A) == null && held(B) != null);
    files.set("T", Rows.print(A, 0, then + 2), Rows.print(B, 0, then + 1));
    await().until(() -> held(A) != null);
    assertThat(intake.replacements()).isZero();
  }

  /** The node writes, for another table's sake, and the source begins anew in the same term. */
  @Test
  void whatIsTakenOutWhileTheSourcePausesLeavesTheClusterAsWell() {
    startWith(Rows.print(A, 0, then), Rows.print(B, 0, then));
    boolean[] leaderTerm = {true};
    KernelTable table = tables.table("T");
    table.truthFor(() -> leaderTerm[0]);
    source.stop();
    files.set("T", Rows.print(B, 0, then));
    source.start(intake);
    await().until(() -> held(A) == null);

    source.stop();
    leaderTerm[0] = false;
    files.set("T");
    source.start(intake);
    looked();
    assertThat(held(B)).as("missing in a kernel that was not the truth").isNotNull();
  }

  @Test
  void aRowThatStayedHereWhenItsEntryWentElsewhereDoesNotBringItBack() {
    intake.apply(new Mutation.Put(new RecentEntry(key(A), 0, System.currentTimeMillis())));
    intake.apply(new Mutation.Delete(key(A)));
    files.set("T", Rows.print(A, 0, then), Rows.print(B, 0, then));
    source.start(intake);
    await().until(() -> held(B) != null);
    looked();
    assertThat(held(A)).isNull();

    files.set("T", Rows.print(A, 0, then, kernel.jiffies() + 250), Rows.print(B, 0, then));
    await().until(() -> held(A) != null);
  }

  @Test
  void aRowThatWasPurgedWhileTheDaemonWasDownIsNotAdopted() {
    intake.watermark(key(A).scope(), System.currentTimeMillis());
    files.set("T", Rows.print(A, 0, then), Rows.print(B, 0, kernel.jiffies() + 250));
    source.start(intake);
    await().until(() -> held(B) != null);
    looked();
    assertThat(held(A)).isNull();
  }

  @Test
  void aTableThatIsMadeAnewIsWrittenBackAndDeletesNothing() {
    startWith(Rows.print(A, 64, then), Rows.print(B, 64, then));
    files.anew("T");

    await().until(() -> intake.replacements() == 1);
    looked();
    assertThat(intake.offered()).isEmpty();
    assertThat(held()).isEqualTo(2);
    assertThat(source.status().warnings()).extracting("code").contains("table-emptied");
  }

  @Test
  void aTableMadeAnewAndFilledByTrafficBetweenTwoLooksDeletesNothing() {
    startWith(Rows.print(A, 64, then), Rows.print(B, 64, then, then + 1));
    files.anew("T", Rows.print(B, 64, then + 500), Rows.print(C, 64, then + 501));

    await().until(() -> intake.replacements() == 1);
    looked();
    assertThat(held()).isEqualTo(3);
    assertThat(intake.offered()).allMatch(m -> m instanceof Mutation.Put);
  }

  @Test
  void aTableThatIsClearedOnPurposeTakesWhatWasSaidOfItAlong() {
    startWith(Rows.print(A, 64, then), Rows.print(B, 64, then));
    KernelTable table = tables.table("T");
    table.lock().lock();
    try {
      files.set("T");
      table.cleared();
      source.cleared("T");
    } finally {
      table.lock().unlock();
    }
    looked();

    assertThat(intake.offered()).containsExactly(new Mutation.ClearScope(Scope.table("T")));
    assertThat(held()).isZero();
    assertThat(intake.replacements()).isZero();
    assertThat(source.status().warnings()).isEmpty();
  }

  @Test
  void aTableThatStaysEmptyIsWrittenBackOnce() {
    startWith(Rows.print(A, 64, then), Rows.print(B, 64, then));
    files.anew("T");
    await().until(() -> intake.replacements() == 1);

    source.stop();
    source.start(intake);
    looked();
    assertThat(intake.replacements()).isEqualTo(1);
    assertThat(held()).isEqualTo(2);
  }

  @Test
  void aTableThatIsMadeAnewAgainAndAgainIsNotWrittenBackEachTime() {
    startWith(Rows.print(A, 64, then), Rows.print(B, 64, then));
    for (int i = 0; i < 5; i++) {
      files.anew("T");
      looked();
      files.set("T", Rows.print(A, 64, then + i));
      looked();
    }
    assertThat(intake.replacements()).isEqualTo(1);
    assertThat(held()).isEqualTo(2);
  }

  @Test
  void aModuleThatIsUnloadedDeletesNothing() {
    startWith(Rows.print(A, 64, then));
    files.loaded(false);

    await().until(() -> !source.status().connected());
    assertThat(source.status().warnings()).extracting("code").contains("xt-recent-missing");
    files.loaded(true);
    await().until(() -> source.status().connected() && intake.replacements() == 1);
    assertThat(held()).isEqualTo(1);
  }
}
