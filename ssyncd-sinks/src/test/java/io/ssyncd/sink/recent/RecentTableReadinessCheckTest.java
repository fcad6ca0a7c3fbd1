package io.ssyncd.sink.recent;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Readiness;
import io.ssyncd.node.Readiness.Impact;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentKey;
import io.ssyncd.sink.readiness.IpForwardingSettings;
import io.ssyncd.source.recent.KernelTables;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the failover readiness check for xt_recent. The simulated kernel has a table named T with a
 * capacity of 100 entries.
 */
class RecentTableReadinessCheckTest extends RecentSinkFixture {
  @TempDir Path sysctls;
  private RecentTableReadinessCheck check;
  private long nanos;

  @BeforeEach
  void createCheck() {
    check = new RecentTableReadinessCheck(tables, new IpForwardingSettings(sysctls), () -> nanos);
  }

  private void configureTableGlobs(String... globs) {
    tables = new KernelTables(tables.config().withTables(List.of(globs)), kernel);
    createCheck();
  }

  private Readiness checkReadinessAfterOneSecond() throws IOException {
    nanos += TimeUnit.SECONDS.toNanos(1);
    return check.run(cluster.table());
  }

  @Test
  void isNotReadyWhenTableWithReplicatedEntriesIsMissing() throws IOException {
    replicateEntry("T", v4(1), 0);
    replicateEntry("U", v4(2), 0);
    assertThat(checkReadinessAfterOneSecond().impact()).isEqualTo(Impact.STATE_LOST);
    kernel.drop("T");
    assertThat(checkReadinessAfterOneSecond().impact()).isEqualTo(Impact.OUTAGE);
    kernel.createTable("T");
    kernel.createTable("U");
    assertThat(checkReadinessAfterOneSecond()).isEqualTo(Readiness.READY);
  }

  @Test
  void isNotReadyWhenAllKernelTablesDisappear() throws IOException {
    assertThat(checkReadinessAfterOneSecond()).isEqualTo(Readiness.READY);
    kernel.drop("T");
    assertThat(checkReadinessAfterOneSecond().impact()).isEqualTo(Impact.OUTAGE);
    check.forgetRemovedTables();
    assertThat(checkReadinessAfterOneSecond()).isEqualTo(Readiness.READY);
  }

  @Test
  void onlyExplicitlyNamedTablesMustExist() throws IOException {
    configureTableGlobs("T", "later*");
    assertThat(checkReadinessAfterOneSecond()).isEqualTo(Readiness.READY);
    configureTableGlobs("T", "U");
    assertThat(checkReadinessAfterOneSecond().reason()).contains("table U is missing");
  }

  @Test
  void missingTableIsNotAFaultIfExcludedOrMigratedToNftables() throws IOException {
    replicateEntry("U", v4(1), 0);
    configureTableGlobs("T");
    assertThat(checkReadinessAfterOneSecond().deliberate()).isTrue();
    configureTableGlobs("*");
    tables.takenInElsewhere(scope -> true);
    kernel.drop("T");
    assertThat(checkReadinessAfterOneSecond()).isEqualTo(Readiness.READY);
  }

  @Test
  void reportsTableTooSmallWhenOverflowPersists() throws IOException {
    for (int i = 0; i < 101; i++) {
      replicateEntry("T", v4(i), i);
    }
    checkReadinessAfterOneSecond();
    checkReadinessAfterOneSecond();
    assertThat(checkReadinessAfterOneSecond().reason()).contains("ip_list_tot");
    cluster.applyAsIfCommittedByAnotherMember(
        new Mutation.Delete(new RecentKey("T", v4(0).toBytes())));
    assertThat(checkReadinessAfterOneSecond()).isEqualTo(Readiness.READY);
  }

  @Test
  void staysReadyWhenTableOverflowsOnlyTemporarily() throws IOException {
    for (int i = 0; i < 2000; i++) {
      replicateEntry("T", v4(i), 2000 - i);
      // Simulate a leader that replicates each eviction from its full table with a short delay.
      if (i >= 150) {
        cluster.applyAsIfCommittedByAnotherMember(
            new Mutation.Delete(new RecentKey("T", v4(i - 150).toBytes())));
      }
      if (i % 100 == 0) {
        assertThat(checkReadinessAfterOneSecond()).isEqualTo(Readiness.READY);
      }
    }
  }

  @Test
  void checksIpForwardingOnlyIfAFarmUsesAnXtRecentTable() throws IOException {
    String part = "IPv4 forwarding (net.ipv4.ip_forward)";
    Path setting = Files.createDirectories(sysctls.resolve("ipv4/conf/all")).resolve("forwarding");
    Files.writeString(setting, "0\n");
    assertThat(checkReadinessAfterOneSecond()).isEqualTo(Readiness.READY);
    assertThat(check.forwardingAndNatStatus()).as("T is not the table of a farm").isEmpty();

    kernel.createTable("_web_0x200_sessions");
    assertThat(checkReadinessAfterOneSecond()).isEqualTo(Readiness.READY);
    assertThat(check.forwardingAndNatStatus()).containsEntry(part, false);

    Files.writeString(setting, "1\n");
    assertThat(checkReadinessAfterOneSecond()).isEqualTo(Readiness.READY);
    assertThat(check.forwardingAndNatStatus()).containsEntry(part, true);
    check.close();
  }
}
