package io.ssyncd.sink.recent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.node.Reason;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.testkit.NetworkNamespace;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests replication when operators or firewall tools delete rows from real xt_recent tables or
 * reload the iptables rules.
 */
@Tag("xt-recent")
class ReloadedRulesTest extends RealTablesFixture {
  @Test
  void entriesSurviveIptablesFlushAndReload() throws Exception {
    leader.sendUdpPacketsToSelf(FIRST, 2);
    leader.sendUdpPacketsToSelf(SECOND, 2);
    leaderEndpoint.source().start(cluster);
    await()
        .until(() -> replicatedEntry("T", FIRST) != null && replicatedEntry("T", SECOND) != null);
    cluster.clearAcceptedMutations();

    leader.run(
        "bash",
        "-c",
        "iptables-legacy-save > $0; iptables-legacy -F; iptables-legacy-restore < $0",
        rules.resolve("saved").toString());
    await().until(() -> cluster.restoreRequestCount() == 1);
    leaderEndpoint.source().stop();
    write(leaderEndpoint, "T");
    leaderEndpoint.source().start(cluster);
    awaitFullPoll();

    assertThat(readRows(leader, "T")).hasSize(2);
    assertThat(cluster.acceptedMutations())
        .noneMatch(mutation -> mutation instanceof Mutation.Delete);
    assertThat(replicatedEntry("T", FIRST).stamps()).isEqualTo(2);
  }

  /**
   * The kernel reference-counts each xt_recent table, and iptables-restore adds the new rules
   * before it removes the old ones.
   */
  @Test
  void iptablesRestoreOfIdenticalRulesKeepsXtRecentRows() throws Exception {
    leader.sendUdpPacketsToSelf(FIRST, 2);
    leaderEndpoint.source().start(cluster);
    await().until(() -> replicatedEntry("T", FIRST) != null);
    cluster.clearAcceptedMutations();

    leader.run(
        "bash",
        "-c",
        "iptables-legacy-save > $0; iptables-legacy-restore < $0",
        rules.resolve("saved").toString());
    awaitFullPoll();

    assertThat(readRows(leader, "T")).hasSize(2);
    assertThat(cluster.restoreRequestCount()).isZero();
    assertThat(cluster.acceptedMutations()).allMatch(mutation -> isPutOf(mutation, SECOND));
  }

  /**
   * Covers deleting each row, as a fail2ban unban does, and flushing the table. The table is not
   * re-created, so the deletions must be replicated.
   */
  @ParameterizedTest
  @ValueSource(strings = {"echo -198.51.100.7 >$0; echo -198.51.100.8 >$0", "echo / >$0"})
  void replicatesManualDeletionsThatEmptyTheTable(String command) throws Exception {
    leader.run(
        "bash", "-c", "echo +198.51.100.7 >$0; echo +198.51.100.8 >$0", "" + pathOfTableT(leader));
    leaderEndpoint.source().start(cluster);
    await()
        .until(
            () ->
                replicatedEntry("T", "198.51.100.7") != null
                    && replicatedEntry("T", "198.51.100.8") != null);

    leader.run("bash", "-c", command, "" + pathOfTableT(leader));
    await().until(() -> cluster.table().count(Kind.RECENT) == 0);
    awaitFullPoll();

    assertThat(readRows(leader, "T")).hasSize(1);
    assertThat(cluster.restoreRequestCount()).isZero();
    assertThat(leaderEndpoint.source().status().warnings()).isEmpty();
  }

  private static Path pathOfTableT(NetworkNamespace namespace) {
    return tablePath(namespace, "T");
  }

  @Test
  void removingAndReaddingRuleLosesNoEntries() throws Exception {
    leader.sendUdpPacketsToSelf(FIRST, 1);
    leaderEndpoint.source().start(cluster);
    await().until(() -> replicatedEntry("T", FIRST) != null);

    leader.dropRecentTable("T", false);
    await()
        .until(
            () ->
                leaderEndpoint.source().status().warnings().stream()
                    .anyMatch(
                        w -> w.code().equals("table-missing") && w.text().contains("table T ")));
    assertThat(write(leaderEndpoint, "T").reasons()).containsEntry(Reason.TABLE_MISSING, 1L);
    leader.createRecentTable("T", false);
    await().until(() -> cluster.restoreRequestCount() == 1);
    leaderEndpoint.source().stop();

    assertThat(write(leaderEndpoint, "T").applied()).isEqualTo(1);
    assertThat(replicatedEntry("T", FIRST)).isNotNull();
  }

  @Test
  void replicatesManualDeletionOfEntry() throws Exception {
    leader.sendUdpPacketsToSelf(FIRST, 1);
    leader.sendUdpPacketsToSelf(SECOND, 1);
    leaderEndpoint.source().start(cluster);
    await()
        .until(() -> replicatedEntry("T", FIRST) != null && replicatedEntry("T", SECOND) != null);

    leader.run("bash", "-c", "echo -" + FIRST + " > " + tablePath(leader, "T"));
    await().until(() -> replicatedEntry("T", FIRST) == null);
    assertThat(replicatedEntry("T", SECOND)).isNotNull();
    assertThat(cluster.restoreRequestCount()).isZero();
  }
}
