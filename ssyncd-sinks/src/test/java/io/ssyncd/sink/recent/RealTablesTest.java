package io.ssyncd.sink.recent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.Scope;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.source.recent.RecentConfig;
import io.ssyncd.source.recent.TablePolicy;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests xt_recent replication between two network namespaces with real tables, iptables rules and
 * packets.
 */
@Tag("xt-recent")
class RealTablesTest extends RealTablesFixture {
  @Test
  void kernelTableIsEmptyUntilFirstRowIsWritten() throws Exception {
    assertThat(leadersTables.files().isEmpty("T")).isTrue();
    replicateEntry("T", FIRST, 1_000);
    assertThat(write(leaderEndpoint, "T").applied()).isEqualTo(1);
    assertThat(leadersTables.files().isEmpty("T")).isFalse();
  }

  /** Covers IPv4 and IPv6 rows created by packets. A key whose table does not exist is skipped. */
  @Test
  void purgeAndClearCommandsRemoveRowsFromKernel() throws Exception {
    follower.sendUdpPacketsToSelf(FIRST, 1);
    follower.sendUdpPacketsToSelf(SECOND, 1);
    follower.sendUdpPacketsToSelf(IPV6_CLIENT, 1);
    await().until(() -> readRows(follower, "T").size() + readRows(follower, "T6").size() == 3);
    RecentSink sink = (RecentSink) followerEndpoint.sink();

    assertThat(sink.forget(Set.of(key("T", FIRST), key("T6", IPV6_CLIENT), key("gone", FIRST))))
        .isEqualTo(2);
    assertThat(readRows(follower, "T"))
        .singleElement()
        .asString()
        .startsWith("src=" + SECOND + " ");
    assertThat(readRows(follower, "T6")).isEmpty();

    assertThat(sink.clear(Set.of(), name -> {}))
        .containsEntry(Scope.table("T"), 1)
        .containsEntry(Scope.table("T6"), 0);
    assertThat(readRows(follower, "T")).isEmpty();
  }

  @Test
  void replicatesIpv4AndIpv6RowsWithWallClockTimestamps() throws Exception {
    leaderEndpoint.source().start(cluster);
    long before = System.currentTimeMillis();
    leader.sendUdpPacketsToSelf(FIRST, 3);
    leader.sendUdpPacketsToSelf(IPV6_CLIENT, 2);
    leader.sendUdpPacketsToSelf(SECOND, 1);

    await()
        .until(
            () ->
                replicatedEntry("T", SECOND) != null && replicatedEntry("T6", IPV6_CLIENT) != null);
    await()
        .until(
            () ->
                replicatedEntry("T", FIRST).stamps() == 3
                    && replicatedEntry("T6", IPV6_CLIENT).stamps() == 2);
    assertThat(replicatedEntry("T", FIRST).ttl()).isEqualTo(64);
    for (RecentEntry entry :
        List.of(replicatedEntry("T", FIRST), replicatedEntry("T6", IPV6_CLIENT))) {
      assertThat(entry.stampMs(0)).isBetween(before - 20, System.currentTimeMillis());
      assertThat(entry.lastSeenMs()).isBetween(entry.stampMs(0), System.currentTimeMillis());
    }
  }

  private RecentConfig configWithoutTimerList(Optional<String> scratch) {
    RecentConfig config = config(leader).withTimerList(Path.of("/proc/none"));
    return scratch.map(config::withScratchTable).orElse(config);
  }

  @Test
  void calibratesJiffiesWithScratchTableWhenTimerListIsUnreadable() throws Exception {
    leader.createRecentTable("scratch", false);
    KernelTables tables = new KernelTables(configWithoutTimerList(Optional.of("scratch")));
    RecentEndpoint endpoint = open(tables);
    long before = System.currentTimeMillis();
    leader.sendUdpPacketsToSelf(FIRST, 1);
    long after = System.currentTimeMillis();
    endpoint.source().start(cluster);
    // Calibrating the jiffies clock takes 50 writes and reads of the scratch table, which is slow
    // when the CPUs are busy.
    await().atMost(Duration.ofMinutes(1)).until(() -> replicatedEntry("T", FIRST) != null);

    long slack =
        tables.clock().moment().tickMs()
            + 1
            + tables.clock().errorNanos().orElseThrow() / 1_000_000;
    assertThat(replicatedEntry("T", FIRST).lastSeenMs()).isBetween(before - slack, after + slack);
    assertThat(cluster.table().counts()).doesNotContainKey(Scope.table("scratch"));
    assertThat(endpoint.figures())
        .filteredOn(metric -> metric.name().equals("jiffies_error_seconds"))
        .singleElement()
        .satisfies(metric -> assertThat(metric.value()).isBetween(0.0, 0.01));
  }

  @Test
  void warnsAndReplicatesNothingIfJiffiesCannotBeCalibrated() throws Exception {
    RecentEndpoint endpoint = open(new KernelTables(configWithoutTimerList(Optional.empty())));
    leader.sendUdpPacketsToSelf(FIRST, 1);
    endpoint.source().start(cluster);

    await().until(() -> !endpoint.source().status().warnings().isEmpty());
    assertThat(endpoint.source().status().warnings())
        .singleElement()
        .satisfies(
            warning -> {
              assertThat(warning.code()).isEqualTo("jiffies-clock");
              assertThat(warning.text()).contains("/proc/none").contains("recent.scratch-table");
            });
    assertThat(cluster.acceptedMutations()).isEmpty();
  }

  @Test
  void replicatesUpdateAfterTimestampRingBufferWrapsAround() throws Exception {
    leader.sendUdpPacketsToSelf(FIRST, 40);
    leaderEndpoint.source().start(cluster);
    await()
        .until(
            () ->
                replicatedEntry("T", FIRST) != null && replicatedEntry("T", FIRST).stamps() == 32);
    RecentEntry before = replicatedEntry("T", FIRST);
    String row = readRows(leader, "T").get(0);
    String index = row.replaceAll(".*oldest_pkt: (\\d+) .*", "$1");

    leader.sendUdpPacketsToSelf(FIRST, 32);
    assertThat(readRows(leader, "T").get(0)).contains("oldest_pkt: " + index + " ");
    await().until(() -> replicatedEntry("T", FIRST).stampMs(0) > before.lastSeenMs());
    assertThat(replicatedEntry("T", FIRST).stamps()).isEqualTo(32);
  }

  @Test
  void writesLeadersEntriesIntoFollowersKernel() throws Exception {
    leaderEndpoint.source().start(cluster);
    leader.sendUdpPacketsToSelf(FIRST, 3);
    leader.sendUdpPacketsToSelf(IPV6_CLIENT, 2);
    await()
        .until(
            () -> replicatedEntry("T", FIRST) != null && replicatedEntry("T", FIRST).stamps() == 3);
    await()
        .until(
            () ->
                replicatedEntry("T6", IPV6_CLIENT) != null
                    && replicatedEntry("T6", IPV6_CLIENT).stamps() == 2);
    leaderEndpoint.source().stop();
    RecentEntry before = replicatedEntry("T", FIRST);
    cluster.clearAcceptedMutations();

    ScopeReport report = write(followerEndpoint, "T");

    assertThat(report.applied()).isEqualTo(1);
    assertThat(readRows(follower, "T"))
        .hasSize(1)
        .first()
        .asString()
        .startsWith("src=10.9.0.1 ttl: 0");
    assertThat(readRows(follower, "T6")).hasSize(1).first().asString().startsWith("src=fd00:0009:");
    assertThat(report.notes()).anyMatch(note -> note.contains("cannot restore ages"));

    // Promote the follower. It must not ingest its own writes, must keep the replicated timestamps,
    // and must append new hits.
    followerEndpoint.source().start(cluster);
    follower.sendUdpPacketsToSelf(SECOND, 1);
    await().until(() -> replicatedEntry("T", SECOND) != null);
    assertThat(cluster.acceptedMutations()).hasSize(1);
    assertThat(replicatedEntry("T", FIRST)).isEqualTo(before);
    follower.sendUdpPacketsToSelf(FIRST, 1);
    await().until(() -> replicatedEntry("T", FIRST).stamps() == 4);
    assertThat(replicatedEntry("T", FIRST).stampMs(0)).isEqualTo(before.stampMs(0));
    assertThat(replicatedEntry("T", FIRST).lastSeenMs()).isGreaterThan(before.lastSeenMs());
  }

  @Test
  void leaderDoesNotIngestItsOwnWrites() throws Exception {
    leader.sendUdpPacketsToSelf(FIRST, 1);
    leaderEndpoint.source().start(cluster);
    await().until(() -> replicatedEntry("T", FIRST) != null);
    replicateEntry("T", "10.8.0.1", 5000);
    cluster.clearAcceptedMutations();

    assertThat(write(leaderEndpoint, "T").applied()).isEqualTo(1);
    awaitFullPoll();

    assertThat(cluster.acceptedMutations()).allMatch(mutation -> isPutOf(mutation, SECOND));
    assertThat(readRows(leader, "T")).hasSize(3);
  }

  @Test
  void removesRestoredEntryAtOriginalExpiry() throws Exception {
    Duration persistence = Duration.ofSeconds(3);
    RecentEndpoint limited =
        new RecentEndpoint(
            new KernelTables(
                config(follower)
                    .withPolicies(
                        List.of(
                            new TablePolicy(
                                "T", Optional.of(persistence), TablePolicy.Hits.PRESENCE)))));
    open.add(limited::close);
    replicateEntry("T", "10.8.0.1", 1000);
    replicateEntry("T", FIRST, 1000);
    long expiryMs = replicatedEntry("T", FIRST).lastSeenMs() + persistence.toMillis();

    assertThat(write(limited, "T").notes()).anyMatch(note -> note.contains(" 3 s after"));
    follower.sendUdpPacketsToSelf(FIRST, 1);
    await().until(() -> readRows(follower, "T").size() == 1);

    assertThat(System.currentTimeMillis()).isGreaterThanOrEqualTo(expiryMs);
    assertThat(readRows(follower, "T")).first().asString().startsWith("src=" + FIRST + " ttl: 64 ");
    await().until(() -> limited.queues().get(0).depth() == 0);
    assertThat(readRows(follower, "T")).hasSize(1);
  }

  @Test
  void keepsNewestEntriesWhenTableIsTooSmall() throws Exception {
    int capacity = leadersTables.module().room();
    for (int i = 0; i < capacity + 20; i++) {
      replicateEntry("T", "10.7." + i / 250 + "." + i % 250, 1_000_000 - 1000L * i);
    }

    ScopeReport report = write(followerEndpoint, "T");

    assertThat(report.applied()).isEqualTo(capacity);
    assertThat(report.reasons()).containsEntry(Reason.TABLE_FULL, 20L);
    assertThat(report.notes()).anyMatch(note -> note.contains("ip_list_tot is " + capacity));
    assertThat(readRows(follower, "T"))
        .hasSize(capacity)
        .noneMatch(row -> row.startsWith("src=10.7.0.19 "));
  }

  @Test
  void doesNotFlushFullTableDuringWrite() throws Exception {
    int capacity = leadersTables.module().room();
    StringBuilder fill = new StringBuilder();
    for (int i = 0; i < capacity; i++) {
      fill.append("echo +10.6.").append(i / 250).append('.').append(i % 250).append(" > ");
      fill.append(tablePath(follower, "T")).append('\n');
    }
    follower.run("bash", "-c", fill.toString());
    replicateEntry("T", "10.7.0.1", -5);
    replicateEntry("gone", "10.7.0.1", 5000);

    ScopeReport report = write(followerEndpoint, "T");

    assertThat(report.applied()).isEqualTo(1);
    assertThat(report.removed()).isEqualTo(1);
    assertThat(readRows(follower, "T")).hasSize(capacity);
    ScopeReport gone = write(followerEndpoint, "gone");
    assertThat(gone.reasons()).containsEntry(Reason.TABLE_MISSING, 1L);
    assertThat(gone.examples()).first().asString().contains("table-missing", "table gone");
  }

  /** Since Linux 6.11, an xt_recent rule may use a hit count as high as the 5000 in this test. */
  @Test
  void warnsAndKeepsNewestTimestampsIfRowExceedsTimestampLimit() throws Exception {
    try {
      leader.run(
          "bash", "-c", "iptables-legacy -A INPUT -m recent --rcheck --hitcount 5000 --name LONG");
    } catch (IOException e) {
      assumeTrue(false, "this kernel counts fewer hits: " + e.getMessage());
    }
    String path = tablePath(leader, "LONG").toString();
    leader.run("bash", "-c", "for i in {1..5000}; do echo +198.51.100.7 >$0; done", path);
    leaderEndpoint.source().start(cluster);

    await().until(() -> replicatedEntry("LONG", "198.51.100.7") != null);
    assertThat(replicatedEntry("LONG", "198.51.100.7").stamps()).isEqualTo(RecentEntry.MAX_STAMPS);
    long age = System.currentTimeMillis() - replicatedEntry("LONG", "198.51.100.7").lastSeenMs();
    assertThat(age).as("the newest are kept").isBetween(0L, 60_000L);
    await()
        .until(
            () ->
                leaderEndpoint.source().status().warnings().stream()
                    .anyMatch(warning -> warning.code().equals("table-hits")));

    leader.run("bash", "-c", "echo -198.51.100.7 >$0", path);
    await().until(() -> leaderEndpoint.source().status().warnings().isEmpty());
  }
}
