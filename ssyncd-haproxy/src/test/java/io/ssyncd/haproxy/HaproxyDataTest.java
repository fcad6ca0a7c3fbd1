package io.ssyncd.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Readiness;
import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionKey;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.Host;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Copies entries between real HAProxy processes, and checks the result with clients or show table.
 */
@Tag("haproxy")
class HaproxyDataTest extends HaproxyFixture {
  private static List<String> rows(Balancer balancer, String table) throws IOException {
    return balancer
        .haproxy
        .command("show table " + table)
        .lines()
        .filter(line -> line.contains("key="))
        .map(line -> line.replaceAll("^\\S+ | (use|exp|shard|server_id)=\\d+", ""))
        .sorted()
        .toList();
  }

  @ParameterizedTest
  @CsvSource({
    "integer, 4000000000, 4000000000, false",
    "ip, 192.0.2.7, 192.0.2.7, false",
    "ipv6, 2001:db8::7, 2001:db8:0:0:0:0:0:7, false",
    "string len 5, alice-is-cut, alice, true",
    "binary len 4, AZ, 415A0000, true"
  })
  void copiesEveryKeyType(String type, String cookie, String shown, boolean secret)
      throws Exception {
    String config = sticky("type " + type + " size 100 expire 1h");
    Balancer leader = start(config).lead();
    leader.haproxy.visit(List.of(cookie));
    awaitRecords(1);
    Balancer standby = start(config);

    assertThat(standby.sync().applied()).isEqualTo(1);
    assertThat(rows(standby, "shop")).hasSize(1).isEqualTo(rows(leader, "shop"));
    SessionKey key = cluster.table().records(SHOP).get(0).key();
    assertThat(factory(UnixDomainSocketAddress.of(directory), "").identityOf(key).text("key"))
        .isEqualTo(shown);
    assertThat(standby.endpoint.isSecret(key)).isEqualTo(secret);
  }

  @Test
  void copiesEveryScalarDataTypeExceptOpenConnections() throws Exception {
    List<String> types =
        new ArrayList<>(
            List.of("gpt0", "gpc0", "gpc1", "conn_cur", "gpc0_rate(1d)", "gpc1_rate(1d)"));
    List<String> counted =
        new ArrayList<>(
            List.of("conn", "sess", "http_req", "http_err", "http_fail", "bytes_in", "bytes_out"));
    if (!configure(STICKY).start().command("show info").contains("Version: 2.")) {
      counted.add("glitch");
    }
    counted.forEach(name -> types.addAll(List.of(name + "_cnt", name + "_rate(1d)")));
    String config =
        "table shop type ip size 9 expire 1h store " + String.join(",", types) + "\nbackend shop";
    Balancer leader = start(config).lead();
    long value = 230;
    for (String type : types) {
      long number = type.equals("bytes_in_cnt") ? 1L << 60 : value++;
      assertThat(
              leader.haproxy.command(
                  "set table ssyncd/shop key 192.0.2.7 data."
                      + type.replace("(1d)", "")
                      + " "
                      + number))
          .isBlank();
    }
    leader.commitAll();
    Balancer standby = start(config);

    assertThat(standby.sync().scope().name()).isEqualTo("/shop");
    assertThat(rows(standby, "ssyncd/shop"))
        .containsExactly(rows(leader, "ssyncd/shop").get(0).replace("conn_cur=233", "conn_cur=0"));
  }

  @Test
  void copiesArraysAndDoesNotRepublishUnusedRates() throws Exception {
    String config =
        sticky(HaproxyProcess.DEFAULT_TABLE + " store gpt(100),gpc(100),gpc_rate(100,1h)")
            + """
            http-request track-sc0 req.cook(SID)
            http-request sc-set-gpt(99,0) 2000000000
            http-request sc-inc-gpc(1,0)
            """;
    Balancer leader = start(config).lead();
    leader.haproxy.visit(List.of("alice", "alice", "alice"));
    await(
        () ->
            replicatedData("alice").contains("gpc=0,3,0")
                && replicatedData("alice").contains("(3600000)=0,3,0"));
    Balancer standby = start(config);

    assertThat(standby.sync().complete()).isTrue();
    assertThat(rows(standby, "shop")).isEqualTo(rows(leader, "shop"));
    leader.link().stop();
    cluster.clearAcceptedMutations();
    standby.lead().commitAll();
    assertThat(cluster.acceptedMutations()).isEmpty();
  }

  @Test
  void matchesMoreServersThanDictionarySlotsByNameInAnotherOrder() throws Exception {
    List<String> names = new ArrayList<>(IntStream.range(0, 300).mapToObj(i -> "web" + i).toList());
    List<String> servers =
        populate(
            start(
                    HaproxyProcess.stickyBackend(
                        HaproxyProcess.DEFAULT_TABLE, names.toArray(String[]::new)))
                .lead());
    Collections.reverse(names);
    Balancer standby =
        start(
            HaproxyProcess.stickyBackend(
                HaproxyProcess.DEFAULT_TABLE, names.toArray(String[]::new)));
    standby.sync();

    assertThat(Set.copyOf(servers)).hasSizeGreaterThan(128);
    assertThat(standby.haproxy.visit(CLIENTS)).isEqualTo(servers);
    assertThat(cluster.table().countsByTarget(SHOP)).hasSameSizeAs(Set.copyOf(servers));
  }

  @Test
  void balancesClientsOfUnknownServerAgainInsteadOfUsingItsPosition() throws Exception {
    populate(start(HaproxyProcess.stickyBackend(HaproxyProcess.DEFAULT_TABLE, "gone")).lead());
    Balancer standby = start(STICKY);
    standby.sync();

    assertThat(standby.haproxy.visit(CLIENTS)).contains("a", "b", "c");
  }

  @Test
  void matchesRenamedServersByAddress() throws Exception {
    String host = Host.createLoopbackHosts(1).get(0).address();
    configure(
            "backend shop\nfrontend web\nbind %s:8081-8082\n".formatted(host)
                + "http-request return content-type text/plain string . hdr backend %[dst_port]")
        .start();
    String table = HaproxyProcess.stickyBackend(HaproxyProcess.DEFAULT_TABLE + " srvkey addr");
    List<String> servers =
        populate(start(table + "server a %1$s:8081\nserver b %1$s:8082".formatted(host)).lead());
    Balancer standby = start(table + "server a %1$s:8082\nserver x %1$s:8081".formatted(host));
    standby.sync();

    assertThat(standby.haproxy.visit(CLIENTS)).contains("8081", "8082").isEqualTo(servers);
  }

  @Test
  void writesRemainingLifetimeButNeverMoreThanExpire() throws Exception {
    Balancer leader = start(STICKY).lead();
    leader.haproxy.visit(List.of("old", "future", "expired"));
    awaitRecords(3);
    leader.endpoint.close();
    Map.of("old", -20, "future", 20, "expired", -31)
        .forEach(
            (cookie, minutes) ->
                cluster.offer(
                    new Mutation.Put(cluster.table().get(key(cookie)).later(minutes * 60_000L))));
    Balancer standby = start(STICKY);

    assertThat(standby.sync().expired()).isEqualTo(1);
    assertThat(standby.haproxy.command("show table shop"))
        .containsPattern("key=old use=0 exp=5\\d{5} ")
        .containsPattern("key=future use=0 exp=(17\\d{5}|1800000) ")
        .doesNotContain("expired");
  }

  @Test
  void doesNotReviveExpiredEntryThatHaproxyStillLists() throws Exception {
    Balancer first = start(STICKY).lead();
    first.haproxy.visit(List.of("alice"));
    awaitRecords(1);
    first.endpoint.close();
    cluster.offer(new Mutation.Put(cluster.table().get(key("alice")).later(-1_798_000)));
    Balancer second = start(STICKY).lead();

    awaitRecords(0);
    second.commitAll();
    assertThat(recordCount()).isZero();
    second.endpoint.clear(Set.of());
    assertThat(second.haproxy.command("show table shop")).doesNotContainPattern("server_key=[abc]");
  }

  @Test
  void keepsEntriesAndTimesOfTableWithoutExpire() throws Exception {
    String config = sticky("type string len 32 size 1k");
    Balancer first = start(config).lead();
    List<String> servers = populate(first);
    first.endpoint.close();
    String digest = cluster.table().digest(SHOP);
    Balancer second = start(config).lead();
    second.reload();
    second.sync();
    second.commitAll();

    assertThat(cluster.table().digest(SHOP)).isEqualTo(digest);
    assertThat(second.haproxy.visit(CLIENTS)).isEqualTo(servers);
  }

  @Test
  void replicatesTagsAtOnceButDefersCountersAndOmitsMereUses() throws Exception {
    counterInterval = Duration.ofMinutes(1);
    Balancer leader = start(sticky(HaproxyProcess.DEFAULT_TABLE + " store gpt0,gpc0")).lead();
    populate(leader);
    leader.readAll();
    cluster.clearAcceptedMutations();
    leader.haproxy.visit(CLIENTS);
    leader.haproxy.command("set table shop key " + CLIENTS.get(0) + " data.gpt0 7");
    await(() -> replicatedData(CLIENTS.get(0)).contains("gpt0=7"));
    for (int count = 1; count <= 50; count++) {
      leader.haproxy.command("set table shop key " + CLIENTS.get(1) + " data.gpc0 " + count);
    }
    leader.readAll();
    assertThat(replicatedData(CLIENTS.get(1))).doesNotContain("gpc0=50");
    leader.link().stop();

    await(() -> replicatedData(CLIENTS.get(1)).contains("gpc0=50"));
    // A periodic read may publish the counter before its first live update.
    assertThat(cluster.acceptedMutations()).hasSizeBetween(2, 4);
  }

  @Test
  void writesCommonFieldsAndWarnsAboutTheOthers() throws Exception {
    Balancer leader =
        start(sticky(HaproxyProcess.DEFAULT_TABLE + " store gpc1,conn_rate(1h)")).lead();
    leader.haproxy.command("set table shop key alice data.gpc1 7 data.conn_rate 9");
    awaitRecords(1);
    Balancer standby =
        start(sticky(HaproxyProcess.DEFAULT_TABLE + " store gpc0,gpc1,conn_rate(1m)"));
    standby.sync();

    assertThat(rows(standby, "shop").get(0)).contains("gpc0=0 conn_rate(60000)=0 gpc1=7");
    standby.awaitWarning("haproxy-table-differs", "conn_rate", Readiness.State.READY);
    leader.endpoint.close();
    standby.lead().commitAll();
    assertThat(replicatedData("alice")).contains("conn_rate(3600000)=9");
  }

  @ParameterizedTest
  @ValueSource(strings = {"type string len 31", "type ip", "type binary len 32"})
  void refusesEntriesThatDoNotFitTheLocalKey(String type) throws Exception {
    populate(start(STICKY).lead());
    Balancer standby = start(sticky(type + " size 1k expire 30m"));

    assertThat(standby.sync().reasons()).containsEntry(Reason.TYPE_DIFFERS, 300L);
    assertThat(standby.haproxy.entryCount("shop")).isZero();
    standby.awaitWarning("haproxy-table-differs", type, Readiness.State.NOT_READY);
  }

  @Test
  void reportsOversizedKeysAndReplicatesTheOthers() throws Exception {
    Balancer leader = start(sticky("type string len 300 size 1k expire 30m")).lead();
    leader.haproxy.visit(List.of("x".repeat(255), "y".repeat(254)));

    leader.awaitWarning("haproxy-table-differs", "254 bytes", Readiness.State.READY);
    awaitRecords(1);
    assertThat(replicatedData("y".repeat(254))).startsWith("server=");
  }

  @Test
  void reportsMissingTable() throws Exception {
    populate(start(STICKY).lead());
    Balancer standby = start("table other type ip size 1\nbackend shop");

    assertThat(standby.sync().reasons()).containsEntry(Reason.TABLE_MISSING, 300L);
    standby.awaitWarning("haproxy-table-missing", "/other", Readiness.State.NOT_READY);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", " nopurge"})
  void fullTableOnlyWarnsAndDeletesNothingFromTheCluster(String option) throws Exception {
    Balancer first = start(STICKY).lead();
    populate(first);
    first.endpoint.close();
    Balancer small = start(sticky("type string len 32 size 100 expire 30m" + option));
    ScopeReport report = small.sync();

    assertThat(report.applied()).isEqualTo(small.haproxy.entryCount("shop"));
    assertThat(report.reasons()).containsEntry(Reason.TABLE_FULL, 300 - report.applied());
    small.awaitWarning("haproxy-table-full", "shop", Readiness.State.READY);
    small.lead().commitAll();
    assertThat(recordCount()).isEqualTo(300);
  }

  @Test
  void limitsItsCopyOfTheTables() throws Exception {
    maxEntries = 50;
    Balancer leader = start(STICKY).lead();
    populate(leader);

    leader.awaitWarning("haproxy-table-full", "haproxy.max-entries", Readiness.State.READY);
    assertThat(leader.link().tables().size()).isEqualTo(100);
  }

  @ParameterizedTest
  @ValueSource(longs = {7_200_000, -7_200_000})
  void refillsAfterClockStep(long stepMs) throws Exception {
    Balancer leader = start(STICKY).lead();
    List<String> servers = populate(leader);
    leader.haproxy.close();
    await(() -> leader.link().tables() == null);
    clockStepMs.set(stepMs);
    leader.haproxy.start();
    leader.sync();

    assertThat(leader.haproxy.visit(CLIENTS)).isEqualTo(servers);
  }
}
