package io.ssyncd.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.node.Reason;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Mutation;
import io.ssyncd.testkit.HaproxyProcess;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The peers protocol has no deletion, in either direction. These tests use real HAProxy processes.
 */
@Tag("haproxy")
class HaproxyDeletionTest extends HaproxyFixture {
  @Test
  void replicatesClearTableOnTheLeaderEvenAfterADryRun() throws Exception {
    Balancer leader = start(STICKY).lead();
    populate(leader);
    leader.readAll();
    Balancer standby = start(STICKY);
    standby.sync();
    cluster.clearAcceptedMutations();
    leader.haproxy.command("clear table shop key " + CLIENTS.get(0));

    leader.write(
        new WriteOrder(
            cluster.table(),
            Set.of(),
            /* dryRun= */ true,
            /* force= */ false,
            WriteOrder.Fence.NONE));
    awaitRecords(299);
    standby.endpoint.sink().changed(cluster.acceptedMutations());
    assertThat(standby.sync().removed()).isEqualTo(1);
    assertThat(standby.haproxy.command("show table shop key " + CLIENTS.get(0)))
        .doesNotContainPattern("server_key=[abc]");
  }

  @Test
  void neitherReadNorDeferredCounterRevivesAPurgedEntry() throws Exception {
    counterInterval = Duration.ofMinutes(1);
    Balancer leader = start(sticky(HaproxyProcess.DEFAULT_TABLE + " store gpc0")).lead();
    populate(leader);
    // A first count is a ban, which is proposed at once. Only a later one is deferred.
    leader.haproxy.command("set table shop key " + CLIENTS.get(0) + " data.gpc0 1");
    await(() -> replicatedData(CLIENTS.get(0)).contains("gpc0=1"));
    leader.commitAll();
    leader.haproxy.command("set table shop key " + CLIENTS.get(0) + " data.gpc0 2");
    await(() -> leader.link().member.proposer.hasPendingChange(key(CLIENTS.get(0))));
    leader.readAll();
    assertThat(replicatedData(CLIENTS.get(0))).contains("gpc0=1");
    // A ban in the same millisecond as the previous version is dated one millisecond later.
    long readMs = System.currentTimeMillis();
    await(() -> System.currentTimeMillis() > readMs + 2);
    cluster.recordClearOrPurgeTime(SHOP, System.currentTimeMillis());
    cluster.offer(new Mutation.ClearScope(SHOP));
    leader.endpoint.clear(Set.of());
    leader.commitAll();
    leader.link().stop();

    assertThat(recordCount()).isZero();
    assertThat(leader.haproxy.command("show table shop"))
        .doesNotContainPattern("server_key=[abc]|gpc0=[12]");
  }

  @Test
  void zeroedRemainsOfAMissedPurgeAreNotReplicated() throws Exception {
    Balancer standby =
        start("backend shop\n stick-table type ip size 1k store gpc0 peers ssyncd\n");
    standby.haproxy.command("set table shop key 192.0.2.7 data.gpc0 1");
    standby.sync();
    awaitRecords(1);
    cluster.recordClearOrPurgeTime(SHOP, System.currentTimeMillis());
    cluster.offer(new Mutation.ClearScope(SHOP));
    assertThat(standby.endpoint.clear(Set.of())).containsEntry(SHOP, 1);
    standby.readAll();

    standby.lead().commitAll();

    assertThat(recordCount()).isZero();
  }

  @Test
  void standbyErasesEntriesWhoseDeletionItDidNotSee() throws Exception {
    Balancer leader = start(STICKY).lead();
    populate(leader);
    leader.endpoint.close();
    Balancer standby = start(STICKY);
    standby.sync();
    cluster.offer(new Mutation.ClearScope(SHOP));
    standby.endpoint.sink().changed(List.of());

    assertThat(standby.sync().removed()).isEqualTo(300);
  }

  /** Without ssyncd's deletion, HAProxy would keep the entries for longer than the test waits. */
  @Test
  void restoredSessionsEndAtTheirExpiryUnlessTheyAreUsed() throws Exception {
    useAdminSocket = true;
    Balancer standby = start(STICKY);
    standby.sync();
    TableLayout layout = standby.link().tables().layout(SHOP);
    long usedMs = System.currentTimeMillis() - layout.expireMs() + 5000;
    // These entries need several batches, and a key scan replaces the periodic read.
    List<String> cookies = HaproxyProcess.cookies(0, 6000);
    for (String cookie : cookies) {
      StickEntry entry =
          new StickEntry(key(cookie), layout, usedMs, Bytes.utf8("c"), new long[layout.valueCount]);
      cluster.offer(new Mutation.Put(StickEntryCodec.encode(entry)));
    }
    writeChanges(standby);
    assertThat(standby.haproxy.entryCount("shop")).isEqualTo(cookies.size());
    List<String> returning = cookies.subList(0, 3);
    assertThat(standby.haproxy.visit(returning)).containsOnly("c");

    await(() -> standby.haproxy.entryCount("shop") <= returning.size());

    assertThat(standby.haproxy.visit(returning)).containsOnly("c");
  }

  @Test
  void periodicReadReplicatesEviction() throws Exception {
    Balancer leader = start(sticky("type string len 32 size 100 expire 30m")).lead();
    leader.readAll();
    leader.visitUntilStored(CLIENTS);

    await(() -> !replicatedData(CLIENTS.get(299)).isEmpty() && recordCount() <= 100);
    String kept = leader.haproxy.command("show table shop");
    await(
        () ->
            CLIENTS.stream()
                .allMatch(each -> kept.contains(each) != replicatedData(each).isEmpty()));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void deletionOfJustEvictedEntriesDisplacesNoOthers(boolean evictedInSameWrite) throws Exception {
    useAdminSocket = true;
    Balancer leader = start(STICKY).lead();
    Balancer standby = start(sticky("type string len 32 size 100 expire 30m"));
    standby.sync();
    for (int count = 50; count <= 100; count += 50) {
      leader.haproxy.visit(CLIENTS.subList(count - 50, count));
      awaitRecords(count);
      writeChanges(standby);
    }
    leader.haproxy.visit(CLIENTS.subList(100, 150));
    awaitRecords(150);
    leader.endpoint.close();
    standby.readAll();

    if (!evictedInSameWrite) {
      writeChanges(standby);
    }
    CLIENTS.subList(0, 50).forEach(each -> cluster.offer(new Mutation.Delete(key(each))));
    writeChanges(standby);

    assertThat(standby.haproxy.command("show table shop")).contains(CLIENTS.subList(50, 150));
  }

  @Test
  void scanOfLargeTablesDeletesOnlyTheClearedEntriesOfEveryKeyType() throws Exception {
    useAdminSocket = true;
    Map<String, List<String>> keys =
        Map.of(
            "integer", List.of("4000000000", "7"),
            "ip", List.of("192.0.2.7", "192.0.2.8"),
            "ipv6", List.of("::ffff:192.0.2.7", "2001:db8::7", "::1"),
            "string", List.of("a\\ use=0\\ b", "\u00e4\u0001\u001b\\\\", "x"));
    StringBuilder config = new StringBuilder();
    keys.keySet()
        .forEach(
            type -> config.append("table shop-%1$s type %1$s size 9 store gpc0\n".formatted(type)));
    Balancer leader = start(config + sticky("type binary len 32 size 1m expire 30m")).lead();
    leader.readAll();
    leader.haproxy.visitPipelined(HaproxyProcess.cookies(0, 6_000));
    for (Map.Entry<String, List<String>> table : keys.entrySet()) {
      for (String key : table.getValue()) {
        leader.haproxy.command(
            "set table ssyncd/shop-%s key %s data.gpc0 1".formatted(table.getKey(), key));
      }
    }
    awaitRecords(6_010);
    leader.haproxy.command("clear table ssyncd/shop-ip key 192.0.2.8");
    long reads = leader.link().member.fullReadCount();

    awaitRecords(6_009);
    assertThat(leader.link().member.fullReadCount()).isEqualTo(reads);
    assertThat(cluster.acceptedMutations())
        .filteredOn(Mutation.Delete.class::isInstance)
        .hasSize(1);

    Balancer standby = start(config + sticky("type binary len 32 size 1m expire 30m"));
    standby.sync();
    long standbyReads = standby.link().member.fullReadCount();
    standby.haproxy.command("clear table ssyncd/shop-ipv6");
    await(() -> standby.link().tables().size() == 6_006);
    assertThat(standby.link().member.fullReadCount()).isEqualTo(standbyReads);
    assertThat(standby.link().member.queues())
        .anyMatch(queue -> queue.name().equals("haproxy cleared entries") && queue.depth() == 3);
  }

  @Test
  void periodicReadFindsIncrementalWritesThatAFullTableDropped() throws Exception {
    Balancer standby = start(sticky("type string len 32 size 100 expire 30m nopurge"));
    standby.sync();
    AtomicBoolean requested = new AtomicBoolean();
    standby.endpoint.sink().setWriteRequestHandler(() -> requested.set(true));
    populate(start(STICKY).lead());
    standby.endpoint.sink().changed(cluster.acceptedMutations());
    standby.sync();

    await(requested::get);
    assertThat(standby.sync().reasons()).containsEntry(Reason.TABLE_FULL, 200L);
    assertThatThrownBy(() -> standby.endpoint.clear(Set.of())).hasMessageContaining("nopurge");
  }

  @Test
  void newLeaderRestoresEntriesThatItLostAsAStandby() throws Exception {
    Balancer first = start(STICKY).lead();
    List<String> servers = populate(first);
    first.endpoint.close();
    Balancer second = start(STICKY);
    second.sync();
    second.haproxy.command("clear table shop");
    second.link().start(cluster);

    await(() -> second.link().tables().tablesWithLostEntries().contains(SHOP));
    assertThat(second.sync().applied()).isEqualTo(300);
    assertThat(second.haproxy.visit(CLIENTS)).isEqualTo(servers);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", " expire 30m"})
  void erasedClientsAreBalancedAgain(String expire) throws Exception {
    String table = "type string len 32 size 1k" + expire;
    populate(start(HaproxyProcess.stickyBackend(table, "a")).lead());
    Balancer standby = start(sticky(table));
    standby.sync();

    assertThat(standby.endpoint.clear(Set.of())).containsEntry(SHOP, 300);
    assertThat(standby.haproxy.visit(CLIENTS)).contains("a", "b", "c");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", " expire 30m"})
  void erasesEntryThatWasPurgedWhileTheDaemonWasDown(String expire) throws Exception {
    String config = sticky("type string len 32 size 1k" + expire);
    Balancer first = start(config).lead();
    populate(first);
    first.endpoint.close();
    Balancer second = start(config);
    second.sync();
    awaitEndOfInitialResync(second.haproxy);
    second.endpoint.close();
    cluster.offer(new Mutation.Delete(key(CLIENTS.get(0))));
    cluster.recordClearOrPurgeTime(SHOP, System.currentTimeMillis());
    new Balancer(second.haproxy).lead().commitAll();

    assertThat(recordCount()).isEqualTo(299);
    assertThat(second.haproxy.command("show table shop key " + CLIENTS.get(0)))
        .doesNotContainPattern("server_key=[abc]");
  }
}
