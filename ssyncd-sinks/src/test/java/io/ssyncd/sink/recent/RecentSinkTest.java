package io.ssyncd.sink.recent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.node.FencedException;
import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.Scope;
import io.ssyncd.source.recent.JiffiesWidth;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.source.recent.RecentConfig;
import io.ssyncd.source.recent.TablePolicy;
import io.ssyncd.source.start.ProxyStart;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RecentSinkTest extends RecentSinkFixture {
  @Test
  void retriesWriteWhenTableIsRecreatedDuringRead() throws Exception {
    replicateEntry("T", v4(1), 500);
    kernel.failingReadsByTable.put("T", 1);

    assertThat(writeTableT().applied()).isEqualTo(1);
  }

  /** Regression test: one unreadable table used to prevent the writes to all later tables. */
  @Test
  void reportsUnreadableTableAndStillWritesOthers() throws Exception {
    kernel.createTable("U");
    replicateEntry("T", v4(1), 500);
    replicateEntry("U", v4(2), 500);
    kernel.failingReadsByTable.put("T", 2);

    assertThatThrownBy(this::write)
        .isInstanceOf(IOException.class)
        .hasMessageContaining("table T ")
        .hasMessageContaining("Input/output error");
    assertThat(kernel.rows("U")).containsKey(v4(2));
  }

  @Test
  void writesEntriesOldestFirstWhenKernelCannotRestoreTimestamps() throws Exception {
    replicateEntry("T", v4(2), 3000, 2000, 1000);
    replicateEntry("T", v4(1), 500);
    replicateEntry("T", v6(3), 60_000);

    ScopeReport report = writeTableT();

    assertThat(commands())
        .containsExactly("+fd00:0000:0000:0000:0000:0000:0000:0003", "+10.0.0.2", "+10.0.0.1");
    assertThat(report.applied()).isEqualTo(3);
    assertThat(report.complete()).isTrue();
    assertThat(report.notes()).anyMatch(note -> note.contains("cannot restore ages"));
    assertThat(report.notes()).anyMatch(note -> note.contains("recent.policies"));
  }

  @Test
  void repeatedWriteLeavesKernelTableUnchanged() throws Exception {
    replicateEntry("T", v4(1), 5000);
    replicateEntry("T", v6(1), 5000);
    writeTableT();
    ScopeReport again = writeTableT();

    assertThat(commands()).isEmpty();
    assertThat(again.unchanged()).isEqualTo(2);
    assertThat(again.applied()).isZero();
  }

  @Test
  void missingTableWarningSurvivesWriteToAnotherTable() throws Exception {
    replicateEntry("T", v4(1), 5000);
    replicateEntry("NoRule", v4(1), 5000);
    write();
    assertThat(sink.warnings()).extracting(w -> w.code()).containsExactly("table-missing");

    sink.write(
        WriteOrder.ofStandbySync(cluster.table(), Set.of(Scope.table("T")), WriteOrder.Fence.NONE));
    assertThat(sink.warnings()).extracting(w -> w.code()).containsExactly("table-missing");

    kernel.createTable("NoRule");
    write();
    assertThat(sink.warnings()).isEmpty();
  }

  /** The warning must clear without another write, because a follower may not write for months. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void missingTableWarningClearsOnceItsCauseIsFixed(boolean cleared) throws Exception {
    replicateEntry("NoRule", v4(1), 5000);
    ScopeReport missing = write().get(0);
    assertThat(missing.complete()).isFalse();
    assertThat(sink.isOver(missing)).isFalse();
    assertThat(sink.warnings()).extracting("code").containsExactly("table-missing");

    if (cleared) {
      cluster.applyAsIfCommittedByAnotherMember(new Mutation.ClearScope(Scope.table("NoRule")));
    } else {
      kernel.createTable("NoRule");
    }
    assertThat(sink.warnings()).isEmpty();
    assertThat(sink.isOver(missing)).isTrue();
  }

  @Test
  void overwritesKernelRowOnlyIfReplicatedEntryIsNewer() throws Exception {
    replicateEntry("T", v4(1), 5000);
    replicateEntry("T", v4(2), 5000);
    kernel.simulatePacket("T", v4(1), 10 * FakeKernel.HZ);
    kernel.simulatePacket("T", v4(2), FakeKernel.HZ);

    ScopeReport report = writeTableT();

    assertThat(commands()).containsExactly("+10.0.0.1");
    assertThat(report.applied()).isEqualTo(1);
    assertThat(report.unchanged()).isEqualTo(1);
  }

  @Test
  void restoresHitCountByReplayingEachHit() throws Exception {
    setUpKernel(
        XtRecentCommandFormat.STOCK,
        List.of(new TablePolicy("T*", Optional.empty(), TablePolicy.Hits.REPLAY)));
    replicateEntry("T", v4(1), 3000, 2000, 1000);

    assertThat(writeTableT().applied()).isEqualTo(1);
    assertThat(commands()).containsExactly("+10.0.0.1", "+10.0.0.1", "+10.0.0.1");
  }

  @Test
  void refusesEntriesOlderThanConfiguredLifetime() throws Exception {
    setUpKernel(
        XtRecentCommandFormat.STOCK,
        List.of(
            new TablePolicy("T", Optional.of(Duration.ofMinutes(1)), TablePolicy.Hits.PRESENCE)));
    replicateEntry("T", v4(1), 59_000);
    replicateEntry("T", v4(2), 61_000);

    ScopeReport report = writeTableT();

    assertThat(commands()).containsExactly("+10.0.0.1");
    assertThat(report.reasons()).containsEntry(Reason.EXPIRED, 1L);
  }

  @Test
  void writesClientOnlyToTableOfItsLatestBackend() throws Exception {
    kernel.createTable("_web_0x200_sessions");
    kernel.createTable("_web_0x201_sessions");
    kernel.createTable("_mail_0x200_sessions");
    replicateEntry("_web_0x200_sessions", v4(1), 9000);
    replicateEntry("_web_0x201_sessions", v4(1), 1000);
    replicateEntry("_mail_0x200_sessions", v4(1), 20_000);

    List<ScopeReport> reports = write();

    assertThat(kernel.rows("_web_0x200_sessions")).isEmpty();
    assertThat(kernel.rows("_web_0x201_sessions")).hasSize(1);
    assertThat(kernel.rows("_mail_0x200_sessions")).hasSize(1);
    assertThat(reports).allMatch(ScopeReport::complete);
    assertThat(reports)
        .anyMatch(r -> r.notes().stream().anyMatch(n -> n.contains("moved to another backend")));

    replicateEntry("_web_0x200_sessions", v4(1), 0);
    tables.clock().moment();
    write();
    assertThat(kernel.rows("_web_0x200_sessions")).hasSize(1);
    assertThat(kernel.rows("_web_0x201_sessions"))
        .as("what an earlier write left at the old backend")
        .isEmpty();
  }

  /** Stray packets can reach a standby, for example while clients still have its MAC address. */
  @Test
  void removesStaleKernelRowThatMapsClientToAnotherBackend() throws Exception {
    kernel.createTable("_web_0x200_sessions");
    kernel.createTable("_web_0x201_sessions");
    kernel.simulatePacket("_web_0x200_sessions", v4(1), 10 * FakeKernel.HZ);
    kernel.simulatePacket("_web_0x200_sessions", v4(2), FakeKernel.HZ);
    replicateEntry("_web_0x200_sessions", v4(3), 5000);
    replicateEntry("_web_0x201_sessions", v4(1), 5000);
    replicateEntry("_web_0x201_sessions", v4(2), 5000);

    write();

    assertThat(kernel.rows("_web_0x200_sessions")).containsOnlyKeys(v4(2), v4(3));
    assertThat(kernel.rows("_web_0x201_sessions")).containsKey(v4(1));
  }

  /**
   * A standby forwards rows created by stray packets to the leader, which may have assigned the
   * client to another backend in the meantime.
   */
  @Test
  void writeRemovesClientFromItsPreviousBackendTable() throws Exception {
    kernel.createTable("_web_0x200_sessions");
    kernel.createTable("_web_0x201_sessions");
    kernel.simulatePacket("_web_0x200_sessions", v4(1), 10 * FakeKernel.HZ);
    replicateEntry("_web_0x200_sessions", v4(1), 10_000);
    replicateEntry("_web_0x201_sessions", v4(1), 5000);

    Set<Scope> changed = Set.of(Scope.table("_web_0x201_sessions"));
    sink.write(WriteOrder.ofStandbySync(cluster.table(), changed, WriteOrder.Fence.NONE));

    assertThat(kernel.rows("_web_0x200_sessions")).isEmpty();
    assertThat(kernel.rows("_web_0x201_sessions")).containsKey(v4(1));
  }

  @Test
  void reportsMissingTables() throws Exception {
    replicateEntry("gone", v4(1), 1000);
    replicateEntry("gone", v4(2), 1000);

    ScopeReport report = write().get(1);

    assertThat(report.scope()).isEqualTo(Scope.table("gone"));
    assertThat(report.reasons()).containsEntry(Reason.TABLE_MISSING, 2L);
    assertThat(report.examples())
        .singleElement()
        .asString()
        .contains("table-missing", "table gone");
    assertThat(sink.warnings()).extracting("code").containsExactly("table-missing");
  }

  @Test
  void tableMigratedToNftablesIsNotReportedMissing() throws Exception {
    replicateEntry("gone", v4(1), 1000);
    replicateEntry("lost", v4(1), 1000);
    tables.takenInElsewhere(Scope.table("gone")::equals);

    List<ScopeReport> reports = write();

    assertThat(reports.get(1).complete()).isTrue();
    assertThat(reports.get(1).notes())
        .singleElement()
        .asString()
        .contains("1 entries", "nft.from-recent");
    assertThat(reports.get(2).reasons()).containsEntry(Reason.TABLE_MISSING, 1L);
  }

  @Test
  void entryCountsAsWrittenEvenIfAPacketUpdatesItMeanwhile() throws Exception {
    setUpKernel(XtRecentCommandFormat.RESTORE, List.of());
    replicateEntry("T", v4(1), 2000, 1000);
    kernel.afterWrite =
        (table, text) -> {
          if (table.equals("T")) {
            kernel.simulatePacket("T", v4(1), 0);
          }
        };

    assertThat(writeTableT().applied()).isEqualTo(1);
    assertThat(kernel.rows("T").get(v4(1)).stamps).hasSize(3);
    assertThat(tables.table("T").known(v4(1)).stamps())
        .as("the packet is news for the source")
        .isEqualTo(2);
  }

  @Test
  void countsLostWriteAsMismatch() throws Exception {
    replicateEntry("T", v4(1), 1000);
    kernel.afterWrite = (table, text) -> kernel.rows("T").clear();

    ScopeReport report = writeTableT();

    assertThat(report.applied()).isZero();
    assertThat(report.mismatched()).isEqualTo(1);
  }

  @Test
  void aDryRunWritesNothing() throws Exception {
    replicateEntry("T", v4(1), 1000);
    kernel.simulatePacket("T", v4(2), 7);

    ScopeReport report = write(true).get(0);

    assertThat(commands()).isEmpty();
    assertThat(report.applied()).isEqualTo(1);
    assertThat(report.extra()).isEqualTo(1);
    assertThat(kernel.rows("T")).hasSize(1);
  }

  @Test
  void fencingAbortsAWriteInProgress() throws Exception {
    Files.writeString(module.resolve("parameters/ip_list_tot"), "5000\n");
    kernel.capacity = 5000;
    for (int i = 0; i < 2000; i++) {
      replicateEntry("T", v4(i), 1000);
    }
    AtomicInteger fenceChecks = new AtomicInteger();
    WriteOrder order =
        WriteOrder.ofOperatorRequest(
            cluster.table(), Set.of(), () -> fenceChecks.incrementAndGet() < 3);

    assertThatThrownBy(() -> sink.write(order))
        .isInstanceOf(FencedException.class)
        .hasMessageContainingAll("1024 of 2000", "table T")
        .hasMessageContaining(order.fence().why());
    assertThat(kernel.rows("T")).hasSize(1024);
  }

  @Test
  void writesOnlyRequestedTables() throws Exception {
    kernel.createTable("U");
    replicateEntry("T", v4(1), 1000);
    replicateEntry("U", v4(1), 1000);

    List<ScopeReport> reports =
        sink.write(
            WriteOrder.ofOperatorRequest(
                cluster.table(), Set.of(Scope.table("U")), WriteOrder.Fence.NONE));

    assertThat(reports).hasSize(1);
    assertThat(kernel.rows("T")).isEmpty();
    assertThat(kernel.rows("U")).hasSize(1);
  }

  @Test
  void writesOnlyMissingEntriesIfKernelClockIsUnreadable() throws Exception {
    RecentConfig config =
        RecentConfig.defaults().withModuleDir(module).withTimerList(module.resolve("none"));
    sink =
        new RecentSink(
            new KernelTables(config, kernel),
            () -> {},
            new ProvisionalRecentRows(new KernelTables(config, kernel), ProxyStart.Factory::none));
    replicateEntry("T", v4(1), 1000);
    replicateEntry("T", v4(2), 1000);
    kernel.simulatePacket("T", v4(2), 60L * FakeKernel.HZ);

    ScopeReport report =
        sink.write(
                WriteOrder.ofOperatorRequest(
                    cluster.table(), Set.of(Scope.table("T")), WriteOrder.Fence.NONE))
            .get(0);

    assertThat(report.applied()).isEqualTo(1);
    assertThat(report.unchanged()).isEqualTo(1);
    assertThat(report.notes()).anyMatch(note -> note.contains("jiffies"));
  }

  @Test
  void writingToKernelDoesNotModifyReplicatedEntry() throws Exception {
    RecentEntry entry = replicateEntry("T", v4(1), 1000);
    writeTableT();
    assertThat(cluster.table().records(Scope.table("T"))).containsExactly(entry);
    assertThat(entry.key().address()).isEqualTo(Bytes.of(new byte[] {10, 0, 0, 1}));
    assertThat(tables.clock().width()).isEqualTo(JiffiesWidth.ofThisKernel());
  }
}
