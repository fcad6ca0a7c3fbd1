package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs reset and unban scripts against two balancers and a witness. The property {@code
 * ssyncd.entries} sets the size of the large tables.
 */
@Tag("haproxy")
@ExtendWith(ShowsLogsOnFailure.class)
class ClearTableTest {
  private static final int ENTRIES = Integer.getInteger("ssyncd.entries", 6000);
  private static final String SECTIONS =
      """
      backend quota
        stick-table type string len 40 size 1m expire 24h peers ssyncd store http_req_cnt
      backend quota.others
        stick-table type string len 40 size 1m expire 24h peers ssyncd store http_req_cnt
      backend bans
        stick-table type string len 40 size 1m expire 24h peers ssyncd store gpc0
      backend forever
        stick-table type string len 40 size 1k peers ssyncd store gpc0
      backend tiny
        stick-table type string len 40 size 20 expire 24h peers ssyncd store gpc0
      frontend origin
        bind $DIR/origin.sock
        http-request return status 200
      backend shop
        stick-table type string len 40 size 1k expire 24h peers ssyncd store gpc0
        stick on req.cook(SID)
        http-request track-sc0 req.cook(SID) table quota
        http-request track-sc1 req.cook(SID) table bans
        http-request track-sc2 req.cook(SID)
        http-response set-header backend %s
        server a $DIR/origin.sock
      """;

  @TempDir Path dir;
  private HaproxyCluster cluster;
  private HaproxyProcess first;
  private HaproxyProcess second;

  private void start(String mode) throws IOException {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    String settings = "haproxy { mode = " + mode + ", summed-tables = [quota] }";
    cluster =
        new HaproxyCluster(
            ClusterSpec.inDirectory(dir)
                .useProductionElectionTimeout()
                .markAsWitness("lb3")
                .addMemberConfigLine("lb1", settings)
                .addMemberConfigLine("lb2", settings),
            SECTIONS);
    first = cluster.proxies().get(0);
    second = cluster.proxies().get(1).configure(SECTIONS.replace("size 20 ", "size 1k "));
    cluster.start();
  }

  @AfterEach
  void stopCluster() {
    if (cluster != null) {
      cluster.close();
    }
  }

  private TestClusterMember member(int index) {
    return cluster.daemons().members().get(index);
  }

  private static void eventually(ThrowingRunnable assertion) {
    holds(Duration.ZERO, assertion);
  }

  private static void holds(Duration duration, ThrowingRunnable assertion) {
    Awaitility.await()
        .atMost(Duration.ofSeconds(60).plusMillis(ENTRIES))
        .pollInterval(Duration.ofMillis(250))
        .during(duration)
        .untilAsserted(assertion);
  }

  private static void fill(HaproxyProcess haproxy, String table, String data, int count)
      throws IOException {
    for (int from = 0; from < count; from += 200) {
      haproxy.command(
          IntStream.range(from, Math.min(count, from + 200))
              .mapToObj(i -> "set table " + table + " key client" + i + " data." + data)
              .collect(Collectors.joining(";")));
    }
  }

  private static long count(HaproxyProcess haproxy, String query) throws IOException {
    return haproxy
        .command("show table " + query)
        .lines()
        .filter(line -> line.contains(" key="))
        .count();
  }

  private void awaitEverywhere(String query, long entries) {
    eventually(
        () ->
            assertThat(List.of(count(first, query), count(second, query)))
                .as(query)
                .containsOnly(entries));
  }

  private void everywhere(String command) throws IOException {
    assertThat(first.command(command) + second.command(command)).isBlank();
  }

  private void ban(String table, String client) throws IOException {
    first.command("set table " + table + " key " + client + " data.gpc0 1");
    awaitBan(table, client);
  }

  private void awaitBan(String table, String client) {
    for (HaproxyProcess haproxy : cluster.proxies()) {
      eventually(
          () ->
              assertThat(haproxy.command("show table " + table + " key " + client))
                  .contains("gpc0=1"));
    }
  }

  private void awaitNoReplicatedBan(String client) {
    eventually(
        () -> {
          ExternalCommand.ExitCodeAndOutput found = member(0).runCtl("find", client);
          assertThat(found.stdout()).doesNotContain("gpc0=1");
        });
  }

  private void awaitPendingLosses(int member, int count) {
    eventually(
        () ->
            assertThat(member(member).status().orElseThrow().findParents("depth"))
                .anyMatch(
                    queue ->
                        queue.toString().contains("haproxy cleared entries")
                            && queue.path("depth").asInt() == count));
  }

  private void awaitLog(int member, String text) {
    eventually(() -> assertThat(member(member).readDaemonLog()).contains(text));
  }

  @ParameterizedTest
  @ValueSource(strings = {"active-active", "active-standby"})
  void resetsALargeSummedTable(String mode) throws Exception {
    start(mode);
    String sums = "quota.others data.http_req_cnt gt 999";
    fill(first, "quota", "http_req_cnt 1000", ENTRIES);
    fill(second, "quota", "http_req_cnt 1000", ENTRIES);
    everywhere("set table quota key heavy data.http_req_cnt 5000");
    awaitEverywhere(sums, ENTRIES + 1);

    everywhere("clear table quota key client7; clear table quota data.http_req_cnt gt 1000");
    awaitEverywhere(sums, ENTRIES - 1);

    first.command("clear table quota");
    eventually(
        () -> {
          first.visit(List.of("client1"));
          assertThat(count(second, sums)).isZero();
        });
    assertThat(count(first, sums)).isEqualTo(ENTRIES - 1);

    second.command("clear table quota");
    second.reload();
    awaitEverywhere(sums, 0);
    assertThat(count(second, "quota.others data.http_req_cnt gt 0")).isEqualTo(1);
  }

  @Test
  void anUnbanOnEveryBalancerDeletesTheEntry() throws Exception {
    start("active-active");
    ban("bans", "bystander");
    ban("bans", "pardoned");
    ban("forever", "pardoned");
    assertThat(member(0).runCtl("find", "pardoned").stdout()).contains("gpc0=1");
    String unban = "clear table bans key pardoned; clear table forever data.gpc0 gt 0";
    first.command(unban);
    awaitPendingLosses(0, 2);
    second.command(unban);
    awaitNoReplicatedBan("pardoned");
    awaitEverywhere("bans", 1);
    awaitEverywhere("forever", 0);
    awaitLog(0, "has deleted 1 entry");

    // A request to the second balancer restores the entry on the first, in the middle of the
    // script.
    ban("bans", "pardoned");
    first.command(unban);
    awaitPendingLosses(0, 1);
    second.visit(List.of("pardoned"));
    awaitLog(0, "another balancer still has them");
    awaitBan("bans", "pardoned");
    second.command(unban);
    awaitNoReplicatedBan("pardoned");
    awaitEverywhere("bans data.gpc0 gt 0", 1);
    assertThat(member(0).readDaemonLog()).doesNotContain("pardoned");
  }

  @Test
  void anUnbanReachesABusyClientAndANewBanStays() throws Exception {
    start("active-active");
    List<String> client = List.of("busy");
    first.visit(client);
    for (String table : List.of("bans", "shop")) {
      ban(table, "busy");
      for (HaproxyProcess haproxy : cluster.proxies()) {
        eventually(
            () -> assertThat(haproxy.command("clear table " + table + " key busy")).isBlank());
        first.visit(client);
        second.visit(client);
      }
      awaitNoReplicatedBan("busy");
      awaitEverywhere(table + " data.gpc0 gt 0", 0);
    }

    ban("bans", "again");
    first.command("clear table bans key again");
    awaitPendingLosses(0, 1);
    second.command("clear table bans key again");
    ban("bans", "again");
    holds(
        Duration.ofSeconds(5),
        () ->
            assertThat(count(first, "bans data.gpc0 gt 0") + count(second, "bans data.gpc0 gt 0"))
                .isEqualTo(2));
  }

  @Test
  void deletesFromALargeReplicatedTable() throws Exception {
    start("active-active");
    fill(first, "bans", "gpc0 1", ENTRIES);
    cluster.awaitEntries(second, "bans", ENTRIES);
    everywhere("clear table bans key client7");
    awaitLog(0, "has deleted 1 entry");

    first.command("clear table bans");
    awaitPendingLosses(0, ENTRIES - 1);
    second.command("clear table bans");
    awaitPendingLosses(0, 0);
    assertThat(member(0).runCtl("show", "haproxy").assertSuccess().stdout())
        .doesNotContain("gpc0=1");
    awaitEverywhere("bans", 0);
  }

  @Test
  void evictionsAndRestartsLiftNoBan() throws Exception {
    start("active-active");
    ban("tiny", "evicted");
    fill(first, "tiny", "gpc0 1", 40);
    awaitLog(0, "nearly full");
    assertThat(count(second, "tiny key evicted")).as("the balancer with the larger table").isOne();

    ban("bans", "restarted");
    first.command("clear table bans");
    awaitPendingLosses(0, 1);
    second.close();
    second.start();
    awaitLog(1, "has just started or reloaded");

    awaitLog(0, "not every balancer confirmed");
    awaitBan("bans", "restarted");
    assertThat(member(0).runCtl("find", "evicted").stdout()).contains("gpc0=1");
  }

  @Test
  void aResetThatADaemonMissedTakesEffectWhenItReturns() throws Exception {
    start("active-active");
    String sums = "quota.others data.http_req_cnt gt 0";
    everywhere("set table quota key heavy data.http_req_cnt 5000");
    everywhere("set table quota key light data.http_req_cnt 5");
    awaitEverywhere(sums, 2);
    cluster.daemons().member("lb2").kill();

    everywhere("clear table quota key heavy");
    cluster.daemons().member("lb2").start();

    awaitEverywhere("quota.others data.http_req_cnt gt 5", 0);
    awaitEverywhere(sums, 1);
  }
}
