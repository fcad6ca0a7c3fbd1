package io.ssyncd.sink.recent;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.ScopeReport;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Rows that were written here and are over, or that somebody took out. */
class TakenOutRowsTest extends RecentSinkFixture {
  @ParameterizedTest
  @EnumSource(
      value = Command.class,
      names = {"STOCK", "RESTORE"})
  void aRowOfOursGoesWithItsEntryUnlessAPacketCameSince(Command command) throws Exception {
    kernel(command, List.of());
    RecentEntry gone = hold("T", v4(1), 5000);
    RecentEntry seenHere = hold("T", v4(2), 5000);
    hold("T", v4(3), 5000);
    writeT();
    kernel.packet("T", v4(2), -60 * FakeKernel.HZ);
    kernel.packet("T", v4(4), FakeKernel.HZ);
    cluster.apply(new Mutation.Delete(gone.key()));
    cluster.apply(new Mutation.Delete(seenHere.key()));

    ScopeReport report = writeT();

    assertThat(commands()).containsExactly("-10.0.0.1");
    assertThat(report.removed()).isEqualTo(1);
    assertThat(report.extra()).as("seen by packets here").isEqualTo(2);
    assertThat(report.unchanged()).isEqualTo(1);
    assertThat(report.notes()).anyMatch(note -> note.matches(".*removed.*replicated state.*"));
    assertThat(writeT().removed()).isZero();
  }

  /** The leader's clock was known only after the first write: what was written was too young. */
  @ParameterizedTest
  @EnumSource(
      value = Command.class,
      names = {"STOCK", "RESTORE"})
  void aRowOfOursThatIsYoungerThanItsEntryIsWrittenAgainUnlessAPacketCame(Command command)
      throws Exception {
    kernel(command, List.of());
    for (int i = 1; i <= 2; i++) {
      hold("T", v4(i), 5000);
    }
    writeT();
    kernel.packet("T", v4(2), 0);
    for (int i = 1; i <= 2; i++) {
      hold("T", v4(i), 35_000);
    }

    ScopeReport report = writeT();

    boolean keepsAges = command == Command.RESTORE;
    assertThat(commands()).hasSize(keepsAges ? 1 : 0);
    assertThat(report.applied()).isEqualTo(keepsAges ? 1 : 0);
    assertThat(report.unchanged()).isEqualTo(keepsAges ? 1 : 2);
    assertThat(report.complete()).isTrue();
    writeT();
    assertThat(commands()).isEmpty();
  }

  /** The source has not said so yet, or the log has not taken it: the write brought it back. */
  @Test
  void whatSomebodyTookOutOfTheLeadersTableIsNotWrittenBack() throws Exception {
    boolean[] leaderTerm = {true};
    hold("T", v4(1), 500);
    hold("T", v4(2), 500);
    kernel.packet("T", v4(3), 0);
    hold("T", v4(3), 500);
    write(() -> leaderTerm[0]);
    assertThat(kernel.rows("T")).hasSize(3);
    kernel.rows("T").remove(v4(1));
    kernel.rows("T").remove(v4(3));
    hold("T", v4(4), 500);

    ScopeReport report = write(() -> leaderTerm[0]);

    assertThat(kernel.rows("T")).containsOnlyKeys(v4(2), v4(4));
    assertThat(report.complete()).isTrue();
    assertThat(report.notes()).anyMatch(note -> note.startsWith("2 entries were deleted"));

    leaderTerm[0] = false;
    write(() -> true);
    assertThat(kernel.rows("T")).as("of another term").hasSize(4);

    kernel.table("T");
    write(() -> true);
    assertThat(kernel.rows("T")).as("made anew").hasSize(4);
  }

  /** Made by packets, or by a hand, while this node led; another leads by now. */
  @Test
  void aRowWhoseEntryWentSinceItWasSeenGoesAsWell() throws Exception {
    for (int host = 1; host <= 3; host++) {
      kernel.packet("T", v4(host), FakeKernel.HZ);
      hold("T", v4(host), 1000);
    }
    cluster.apply(new Mutation.Delete(new RecentKey("T", v4(1).toBytes())));
    cluster.apply(new Mutation.Delete(new RecentKey("T", v4(2).toBytes())));
    kernel.packet("T", v4(2), -60 * FakeKernel.HZ);

    ScopeReport report = writeT();

    assertThat(kernel.rows("T")).as("the second came since").containsOnlyKeys(v4(2), v4(3));
    assertThat(report.removed()).isEqualTo(1);
    assertThat(report.extra()).isEqualTo(1);
  }

  @Test
  void rowsUnknownToTheClusterStay() throws Exception {
    kernel.packet("T", v4(9), 1000);
    hold("T", v4(1), 1000);

    ScopeReport report = writeT();

    assertThat(report.extra()).isEqualTo(1);
    assertThat(report.removed()).isZero();
    assertThat(kernel.rows("T")).hasSize(2);
  }

  @Test
  void aTableThatWasMadeAnewIsNoticedOnceEachTime() throws Exception {
    EmptiedTables emptied = new EmptiedTables(tables);
    assertThat(emptied.find()).as("before a write").isEmpty();
    hold("T", v4(1), 1000);
    writeT();
    assertThat(emptied.find()).isEmpty();
    for (int i = 0; i < 2; i++) {
      kernel.drop("T");
      assertThat(emptied.find()).as("while it is gone").isEmpty();
      kernel.table("T");
      assertThat(emptied.find()).containsExactly(Scope.table("T"));
      assertThat(emptied.find()).as("told already").isEmpty();
      assertThat(writeT().applied()).isEqualTo(1);
      assertThat(emptied.find()).isEmpty();
    }
    sink.clear(Set.of(), name -> {});
    assertThat(emptied.find()).as("on an operator's word").isEmpty();
  }
}
