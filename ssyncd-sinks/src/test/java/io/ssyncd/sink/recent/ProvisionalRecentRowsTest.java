package io.ssyncd.sink.recent;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.source.recent.TablePolicy;
import io.ssyncd.table.Staleness;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The cluster has a client in one table of a farm, and rules with empty tables pick the other. */
class ProvisionalRecentRowsTest extends RecentSinkFixture {
  private static final String OLD = "_shop_0x2_sessions";
  private static final String NEW = "_shop_0x1_sessions";
  private static final long JUST_BOOTED_MS = 20_000;

  private ProvisionalRecentRows provisional;

  private void bootAndServe(XtRecentCommandFormat format, long uptimeMs, long replicatedAgeMs)
      throws Exception {
    setUpKernel(
        format,
        List.of(new TablePolicy("*", Optional.of(Duration.ofHours(1)), TablePolicy.Hits.REPLAY)));
    provisional = new ProvisionalRecentRows(tables, starts -> starts.ago(uptimeMs));
    sink = new RecentSink(tables, () -> {}, provisional);
    replicateEntry(OLD, v4(1), replicatedAgeMs);
    createTablesAndServe();
  }

  private void createTablesAndServe() {
    kernel.createTable(OLD);
    kernel.createTable(NEW);
    kernel.simulatePacket(NEW, v4(1), FakeKernel.HZ);
    kernel.simulatePacket(NEW, v4(2), FakeKernel.HZ);
  }

  private static RecentEntry entry(String table, long seenMs) {
    return new RecentEntry(new RecentKey(table, v4(1).toBytes()), 64, seenMs);
  }

  @ParameterizedTest
  @EnumSource(names = {"STOCK", "RESTORE"})
  void clientReturnsToItsTableAndMayMoveAfterwards(XtRecentCommandFormat format) throws Exception {
    bootAndServe(format, JUST_BOOTED_MS, 60_000);
    assertThat(provisional.correct(entry(NEW, now), cluster.table())).isEmpty();

    assertThat(write()).allMatch(report -> report.complete());

    assertThat(kernel.rows(OLD)).containsOnlyKeys(v4(1));
    assertThat(kernel.rows(NEW)).containsOnlyKeys(v4(2));
    RecentEntry moved = entry(NEW, System.currentTimeMillis() + 10);
    assertThat(provisional.correct(moved, cluster.table())).contains(moved);
  }

  @Test
  void rowThatAPacketCreatesDuringTheRestoreIsRemovedToo() throws Exception {
    bootAndServe(XtRecentCommandFormat.STOCK, JUST_BOOTED_MS, 60_000);
    kernel.afterRead =
        table -> {
          if (kernel.rows(OLD).isEmpty()) {
            kernel.simulatePacket(NEW, v4(1), 0);
          }
        };

    assertThat(write()).allMatch(report -> report.complete());
    assertThat(kernel.rows(NEW)).containsOnlyKeys(v4(2));
  }

  @ParameterizedTest
  @EnumSource(names = {"STOCK", "RESTORE"})
  void replicatedHitsSurvive(XtRecentCommandFormat format) throws Exception {
    bootAndServe(format, JUST_BOOTED_MS, 60_000);
    replicateEntry("T", v4(1), 63_000, 62_000, 61_000, 60_000);
    kernel.simulatePacket("T", v4(1), FakeKernel.HZ);

    assertThat(provisional.correct(entry("T", now), cluster.table()))
        .hasValueSatisfying(merged -> assertThat(((RecentEntry) merged).stamps()).isEqualTo(4));
    assertThat(write()).allMatch(report -> report.complete());
    assertThat(kernel.rows("T").get(v4(1)).stamps).hasSize(4);
  }

  @Test
  void expiredEntryDoesNotWin() throws Exception {
    bootAndServe(XtRecentCommandFormat.STOCK, JUST_BOOTED_MS, Duration.ofHours(2).toMillis());

    assertThat(write()).isNotEmpty();
    assertThat(kernel.rows(NEW)).containsKey(v4(1));
  }

  @Test
  void entryOfAMissingBackendDoesNotWin() throws Exception {
    bootAndServe(XtRecentCommandFormat.STOCK, JUST_BOOTED_MS, 60_000);
    kernel.drop(OLD);

    assertThat(write()).isNotEmpty();
    assertThat(kernel.rows(NEW)).containsKey(v4(1));
  }

  @Test
  void latestUseWinsOnAnOldHostUntilTheTablesAreRecreated() throws Exception {
    bootAndServe(XtRecentCommandFormat.STOCK, 2 * Staleness.START_WINDOW.toMillis(), 60_000);
    assertThat(write()).isNotEmpty();
    assertThat(kernel.rows(NEW)).containsKey(v4(1));

    createTablesAndServe();

    assertThat(write()).allMatch(report -> report.complete());
    assertThat(kernel.rows(OLD)).containsOnlyKeys(v4(1));
    assertThat(kernel.rows(NEW)).containsOnlyKeys(v4(2));
  }

  @Test
  void farmStartsAgainOnlyWhenAllItsTablesAreRecreated() throws Exception {
    bootAndServe(XtRecentCommandFormat.STOCK, 2 * Staleness.START_WINDOW.toMillis(), 60_000);
    replicateEntry(NEW, v4(3), 60_000);
    assertThat(write()).isNotEmpty();

    kernel.createTable(OLD);
    assertThat(write()).isNotEmpty();
    assertThat(kernel.rows(NEW)).containsKey(v4(1));

    createTablesAndServe();
    assertThat(write()).isNotEmpty();
    assertThat(kernel.rows(NEW)).containsOnlyKeys(v4(2), v4(3));
  }
}
