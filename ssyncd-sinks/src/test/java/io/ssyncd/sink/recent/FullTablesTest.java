package io.ssyncd.sink.recent;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentKey;
import java.nio.file.Files;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests writes of more entries than an xt_recent table can hold, and of more timestamps than a row
 * can hold.
 */
class FullTablesTest extends RecentSinkFixture {
  @Test
  @Tag("xt-recent")
  void writesAndVerifiesHundredThousandEntriesInBatches() throws Exception {
    int many = 100_000;
    Files.writeString(module.resolve("parameters/ip_list_tot"), many + "\n");
    setUpKernel(XtRecentCommandFormat.RESTORE, List.of());
    kernel.capacity = many;
    AtomicInteger writes = new AtomicInteger();
    kernel.afterWrite = (table, text) -> writes.addAndGet(table.equals("T") ? 1 : 0);
    for (int i = 0; i < many; i++) {
      replicateEntry("T", v4(i), 1_000_000L - 5 * i, 999_000L - 5 * i);
    }

    ScopeReport report = writeTableT();

    assertThat(report.applied()).isEqualTo(many);
    assertThat(report.complete()).isTrue();
    // Each entry takes 41 bytes and each write holds up to 1 MiB, so a few writes must suffice.
    assertThat(writes.get()).isLessThan(10);
    assertThat(writeTableT().unchanged()).isEqualTo(many);
  }

  @ParameterizedTest
  @EnumSource(
      value = XtRecentCommandFormat.class,
      names = {"STOCK", "RESTORE"})
  void fillsUndersizedTableWithNewestEntriesInChronologicalOrder(XtRecentCommandFormat command)
      throws Exception {
    setUpKernel(command, List.of());
    for (int i = 0; i < 150; i++) {
      replicateEntry("T", v4(i), 200_000 - 1000L * i);
    }

    ScopeReport report = writeTableT();

    assertThat(report.applied()).isEqualTo(100);
    assertThat(report.reasons()).containsEntry(Reason.TABLE_FULL, 50L);
    assertThat(kernel.rows("T").keySet())
        .containsExactlyElementsOf(LongStream.range(50, 150).mapToObj(i -> v4((int) i)).toList());
    assertThat(report.notes()).anyMatch(n -> n.contains("150") && n.contains("ip_list_tot is 100"));
    assertThat(sink.warnings()).extracting("code").contains("table-limit");
    assertThat(sink.isOver(report)).isFalse();

    for (int i = 0; i < 50; i++) {
      cluster.applyAsIfCommittedByAnotherMember(
          new Mutation.Delete(new RecentKey("T", v4(i).toBytes())));
    }
    assertThat(sink.warnings()).as("it fits, though nothing was written since").isEmpty();
    assertThat(sink.isOver(report)).isTrue();
  }

  @ParameterizedTest
  @EnumSource(
      value = XtRecentCommandFormat.class,
      names = {"STOCK", "RESTORE"})
  void evictsOldRowsOneByOneInsteadOfFlushingFullTable(XtRecentCommandFormat command)
      throws Exception {
    setUpKernel(command, List.of());
    for (int i = 0; i < 100; i++) {
      kernel.simulatePacket("T", v4(1000 + i), 100L * FakeKernel.HZ - i);
    }
    kernel.simulatePacket("T", v4(1099), 1);
    for (int i = 0; i < 30; i++) {
      replicateEntry("T", v4(i), 1000);
    }
    kernel.afterWrite =
        (table, text) -> assertThat(kernel.rows("T").size()).isGreaterThanOrEqualTo(99);

    ScopeReport report = writeTableT();

    assertThat(commands()).doesNotContain("/");
    assertThat(report.applied()).isEqualTo(30);
    assertThat(report.removed()).isEqualTo(30);
    assertThat(report.extra()).isEqualTo(70);
    assertThat(kernel.rows("T")).hasSize(100).containsKey(v4(1099)).doesNotContainKey(v4(1000));
  }

  @Test
  void writesEntryThatHasMoreTimestampsThanKernelCanStore() throws Exception {
    setUpKernel(XtRecentCommandFormat.RESTORE, List.of());
    kernel.maxTimestampsPerRow = 4;
    replicateEntry("T", v4(1), LongStream.range(0, 10).map(i -> 10_000 - i * 1000).toArray());

    ScopeReport report = writeTableT();

    assertThat(report.applied()).isEqualTo(1);
    assertThat(report.notes()).anyMatch(note -> note.contains("more hits than"));
  }
}
