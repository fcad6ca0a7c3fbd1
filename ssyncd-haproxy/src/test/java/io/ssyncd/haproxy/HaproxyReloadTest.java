package io.ssyncd.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.node.Readiness;
import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.peer.ClusterAwareEndpoint;
import io.ssyncd.session.Mutation;
import io.ssyncd.testkit.HaproxyProcess;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks which entries survive reloads, handovers and smaller tables, with real HAProxys. */
@Tag("haproxy")
class HaproxyReloadTest extends HaproxyFixture {
  private static final String CLEARED = CLIENTS.get(0);

  /** Returns a leader whose HAProxy transfers its entries, because ssyncd has ended its resync. */
  private Balancer startFilledLeader() throws Exception {
    useAdminSocket = true;
    Balancer leader = start(STICKY).lead();
    populate(leader);
    leader.readAll();
    return leader;
  }

  private static void restart(Balancer balancer) throws Exception {
    balancer.haproxy.close();
    await(() -> balancer.link().tables() == null);
    balancer.haproxy.start();
  }

  @ParameterizedTest
  @ValueSource(strings = {"expire 30m", "expire 1h store gpc0"})
  void clearedEntryDoesNotReturnAtACompleteReload(String options) throws Exception {
    Balancer leader = startFilledLeader();
    leader.haproxy.configure(STICKY.replace("expire 30m", options));
    leader.haproxy.command("clear table shop key " + CLEARED);
    leader.reloadAndAwaitTransfer();

    assertThat(leader.sync().complete()).isTrue();
    awaitRecords(299);
    assertThat(replicatedData(CLEARED)).isEmpty();
    assertThat(leader.haproxy.entryCount("shop")).isEqualTo(299);
  }

  @Test
  void keepsTheServersIfAReloadRemovesADataType() throws Exception {
    useAdminSocket = true;
    Balancer leader = start(sticky(HaproxyProcess.DEFAULT_TABLE + " store gpc0")).lead();
    List<String> servers = populate(leader);
    leader.haproxy.configure(STICKY);
    leader.reloadAndAwaitTransfer();

    assertThat(leader.link().connectionCount()).isEqualTo(2);
    assertThat(leader.sync().complete()).isTrue();
    assertThat(leader.haproxy.visit(CLIENTS)).isEqualTo(servers);
  }

  @Test
  void clearedEntryIsDeletedBeforeAPlannedHandover() throws Exception {
    Balancer leader = startFilledLeader();
    leader.haproxy.command("clear table shop key " + CLEARED);

    assertThat(((ClusterAwareEndpoint) leader.endpoint).queuePendingChanges()).isTrue();
    assertThat(recordCount()).isEqualTo(299);
  }

  @ParameterizedTest
  @ValueSource(strings = {"restart", "failed transfer", "smaller table", "other key"})
  void absenceAfterAnyOtherChangeOfProcessDeletesNothing(String change) throws Exception {
    Balancer leader = startFilledLeader();
    cluster.clearAcceptedMutations();
    switch (change) {
      case "restart" -> restart(leader);
      case "failed transfer" -> {
        // A process in a chroot cannot reach the peer socket of its successor.
        assumeTrue("root".equals(System.getProperty("user.name")), "chroot needs root");
        leader.haproxy.configure(STICKY + "global\nchroot $DIR");
        leader.reloadAndAwaitTransfer();
        leader.sync();
        leader.readAll();
        leader.reload();
      }
      case "smaller table" -> {
        leader.haproxy.configure(STICKY.replace("size 2m", "size 100"));
        leader.reloadAndAwaitTransfer();
      }
      default -> {
        leader.haproxy.configure(STICKY.replace("len 32", "len 40"));
        leader.reloadAndAwaitTransfer();
      }
    }

    ScopeReport report = leader.sync();
    leader.commitAll();

    assertThat(report.applied() + report.refused()).isPositive();
    assertThat(cluster.acceptedMutations()).noneMatch(Mutation.Delete.class::isInstance);
    assertThat(recordCount()).isEqualTo(300);
  }

  @Test
  void staysReadyDuringAReloadButNotAfterARestart() throws Exception {
    Balancer leader = startFilledLeader();
    await(() -> leader.endpoint.readiness(cluster.table()).orElseThrow().equals(Readiness.READY));
    leader.reload();
    assertThat(leader.endpoint.readiness(cluster.table())).contains(Readiness.READY);
    leader.sync();

    restart(leader);
    await(() -> leader.link().tables() != null);
    assertThat(leader.endpoint.readiness(cluster.table()).orElseThrow().isProblem()).isTrue();
  }

  @Test
  void updatesTheServerIdsThatAReloadHasTransferred() throws Exception {
    Balancer leader = startFilledLeader();
    leader.haproxy.configure(
        HaproxyProcess.stickyBackend(HaproxyProcess.DEFAULT_TABLE, "new", "a", "b", "c"));
    leader.reloadAndAwaitTransfer();
    leader.sync();

    assertThat(leader.haproxy.command("show table shop"))
        .contains("server_id=2 server_key=a", "server_id=4 server_key=c")
        .doesNotContain("server_id=1 ");
  }

  @ParameterizedTest
  @CsvSource({
    "true, false, ''",
    "true, false, ' nopurge'",
    "false, false, ''",
    "false, true, ''",
    "true, true, ''"
  })
  void tableThatIsTooSmallKeepsTheNewestEntries(boolean admin, boolean reload, String option)
      throws Exception {
    Balancer leader = start(STICKY).lead();
    populate(leader);
    leader.endpoint.close();
    for (int i = 0; i < CLIENTS.size(); i++) {
      cluster.offer(
          new Mutation.Put(cluster.table().get(key(CLIENTS.get(i))).later((i - 300) * 1000L)));
    }
    useAdminSocket = admin;
    String small = sticky("type string len 32 size 100 expire 30m" + option);
    Balancer standby = start(reload ? STICKY : small);
    if (reload) {
      standby.sync();
      if (!admin) {
        awaitEndOfInitialResync(standby.haproxy);
      }
      standby.haproxy.configure(small);
      standby.reloadAndAwaitTransfer();
    }

    assertThat(standby.sync().reasons().get(Reason.TABLE_FULL)).isBetween(200L, 202L);
    List<String> newest = CLIENTS.subList(202, 300);
    assertThat(standby.haproxy.command("show table shop")).contains(newest);
  }

  @Test
  void anOldEntryThatIsClearedInAnOverflowingTableIsDeleted() throws Exception {
    useAdminSocket = true;
    Balancer leader = start(sticky("type string len 32 size 100 expire 30m")).lead();
    leader.readAll();
    for (String client : CLIENTS.subList(0, 120)) {
      leader.visitUntilStored(List.of(client));
      await(() -> !replicatedData(client).isEmpty());
    }
    leader.haproxy.command("clear table shop key " + CLIENTS.get(45));
    await(() -> cluster.table().get(key(CLIENTS.get(45))) == null);
    assertThat(cluster.acceptedMutations()).contains(new Mutation.Delete(key(CLIENTS.get(45))));
  }

  @Test
  void replicatedEvictionsDoNotDisplaceTheEntriesOfAFullStandby() throws Exception {
    useAdminSocket = true;
    String small = sticky("type string len 32 size 100 expire 30m");
    Balancer leader = start(small).lead();
    Balancer standby = start(small);
    standby.sync();
    for (int from = 0; from < 300; from += 50) {
      List<String> group = CLIENTS.subList(from, from + 50);
      leader.visitUntilStored(group);
      await(() -> !replicatedData(group.get(49)).isEmpty());
      writeChanges(standby);
    }
    await(() -> recordCount() <= 100);
    writeChanges(standby);

    // A full HAProxy drops a few updates from any peer, if it finds no entry to evict at once.
    String kept = standby.haproxy.command("show table shop");
    assertThat(CLIENTS.subList(200, 300)).filteredOn(kept::contains).hasSizeGreaterThan(80);
  }
}
