package io.ssyncd.sink.recent;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.ScopeReport;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests the restore command of ssyncd's xt_recent kernel module, and the detection of the legacy
 * restore command.
 */
class KernelModuleRestoreTest extends RecentSinkFixture {
  @Test
  void restoreCommandPreservesIpTtlAndPacketTimestamps() throws Exception {
    setUpKernel(XtRecentCommandFormat.RESTORE, List.of());
    replicateEntry("T", v4(1), 90_000, 60_000, 30_000);
    replicateEntry("T", v6(2), 86_400_000);

    ScopeReport report = writeTableT();

    assertThat(report.applied()).isEqualTo(2);
    assertThat(report.notes()).isEmpty();
    FakeKernel.Row row = kernel.rows("T").get(v4(1));
    assertThat(row.ttl).isEqualTo(63);
    long age = System.currentTimeMillis() - now + 30_000;
    long expected = kernel.jiffies() - age * FakeKernel.HZ / 1000;
    assertThat(row.stamps.get(2)).isBetween(expected - 5, expected + 5);
    assertThat(row.stamps.get(2) - row.stamps.get(1))
        .isBetween(30L * FakeKernel.HZ - 1, 30L * FakeKernel.HZ + 1);
    assertThat(writeTableT().unchanged()).isEqualTo(2);
  }

  @Test
  void writesRemainingLinesWhenKernelAcceptsOnlyPartOfAWrite() throws Exception {
    setUpKernel(XtRecentCommandFormat.RESTORE, List.of());
    kernel.linesPerWrite = 7;
    for (int i = 0; i < 50; i++) {
      replicateEntry("T", v4(i), 1000 + i);
    }

    assertThat(writeTableT().applied()).isEqualTo(50);
    assertThat(kernel.rows("T")).hasSize(50);
  }

  @Test
  void reportsEntryThatKernelRejectsAndWritesTheOthers() throws Exception {
    setUpKernel(XtRecentCommandFormat.RESTORE, List.of());
    for (int i = 0; i < 50; i++) {
      replicateEntry("T", v4(i), 1000 + i);
    }
    kernel.refusedAddress = v4(20);

    ScopeReport report = writeTableT();

    assertThat(report.applied()).isEqualTo(49);
    assertThat(report.mismatched()).isEqualTo(1);
    assertThat(report.examples()).first().asString().contains("Invalid argument");
    assertThat(kernel.rows("T")).hasSize(49);
  }

  @Test
  void usesLegacyRestoreCommandIfKernelModuleRequiresIt() throws Exception {
    setUpKernel(XtRecentCommandFormat.LEGACY, List.of());
    replicateEntry("T", v4(1), 3000, 1000);
    replicateEntry("T", v4(2), 3000, 2000);
    replicateEntry("T", v6(3), 3000);
    kernel.simulatePacket("T", v4(2), 60L * FakeKernel.HZ);

    ScopeReport report = writeTableT();

    assertThat(report.applied() + report.unchanged()).isEqualTo(3);
    assertThat(report.mismatched()).isZero();
    assertThat(commands()).filteredOn(c -> c.startsWith("+")).hasSize(1);
    assertThat(commands()).contains("-10.0.0.2");
    assertThat(kernel.rows("T").get(v4(2)).stamps).hasSize(2);
    assertThat(report.notes()).anyMatch(note -> note.contains("legacy restore command"));
  }
}
