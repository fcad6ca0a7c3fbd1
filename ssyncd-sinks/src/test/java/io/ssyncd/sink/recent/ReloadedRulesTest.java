package io.ssyncd.sink.recent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.node.Reason;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.testkit.NetworkNamespace;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What people and their firewalls do to real tables: take rows out, load the rules anew. */
class ReloadedRulesTest extends RealTablesFixture {
  @Test
  void aTableThatAReloadOfTheRulesMadeAnewIsWrittenBackAndDeletesNothing() throws Exception {
    leader.packets(FIRST, 2);
    leader.packets(SECOND, 2);
    leading.source().start(cluster);
    await().until(() -> held("T", FIRST) != null && held("T", SECOND) != null);
    cluster.forget();

    leader.run(
        "bash",
        "-c",
        "iptables-legacy-save > $0; iptables-legacy -F; iptables-legacy-restore < $0",
        rules.resolve("saved").toString());
    await().until(() -> cluster.replacements() == 1);
    leading.source().stop();
    write(leading, "T");
    leading.source().start(cluster);
    lookedAt();

    assertThat(rows(leader, "T")).hasSize(2);
    assertThat(cluster.offered()).noneMatch(mutation -> mutation instanceof Mutation.Delete);
    assertThat(held("T", FIRST).stamps()).isEqualTo(2);
  }

  /** The kernel counts the rules that name a table: new ones come before the old ones go. */
  @Test
  void rulesThatAreRestoredAsTheyWereKeepTheTable() throws Exception {
    leader.packets(FIRST, 2);
    leading.source().start(cluster);
    await().until(() -> held("T", FIRST) != null);
    cluster.forget();

    leader.run(
        "bash",
        "-c",
        "iptables-legacy-save > $0; iptables-legacy-restore < $0",
        rules.resolve("saved").toString());
    lookedAt();

    assertThat(rows(leader, "T")).hasSize(2);
    assertThat(cluster.replacements()).isZero();
    assertThat(cluster.offered()).allMatch(mutation -> put(mutation, SECOND));
  }

  /**
   * fail2ban's unban, of one or of all, and a flush: the rows were those of a table that stayed.
   */
  @ParameterizedTest
  @ValueSource(strings = {"echo -198.51.100.7 >$0; echo -198.51.100.8 >$0", "echo / >$0"})
  void whatIsTakenOutByHandLeavesTheClusterThoughNothingIsLeft(String command) throws Exception {
    leader.run("bash", "-c", "echo +198.51.100.7 >$0; echo +198.51.100.8 >$0", "" + t(leader));
    leading.source().start(cluster);
    await().until(() -> held("T", "198.51.100.7") != null && held("T", "198.51.100.8") != null);

    leader.run("bash", "-c", command, "" + t(leader));
    await().until(() -> cluster.table().count(Kind.RECENT) == 0);
    lookedAt();

    assertThat(rows(leader, "T")).hasSize(1);
    assertThat(cluster.replacements()).isZero();
    assertThat(leading.source().status().warnings()).isEmpty();
  }

  private static Path t(NetworkNamespace namespace) {
    return table(namespace, "T");
  }

  @Test
  void aRuleThatIsTakenAwayAndPutBackLosesNothing() throws Exception {
    leader.packets(FIRST, 1);
    leading.source().start(cluster);
    await().until(() -> held("T", FIRST) != null);

    leader.dropRecentTable("T", false);
    await()
        .until(
            () ->
                leading.source().status().warnings().stream()
                    .anyMatch(
                        w -> w.code().equals("table-missing") && w.text().contains("table T ")));
    assertThat(write(leading, "T").reasons()).containsEntry(Reason.TABLE_MISSING, 1L);
    leader.recentTable("T", false);
    await().until(() -> cluster.replacements() == 1);
    leading.source().stop();

    assertThat(write(leading, "T").applied()).isEqualTo(1);
    assertThat(held("T", FIRST)).isNotNull();
  }

  @Test
  void anEntryThatIsRemovedByHandIsDeleted() throws Exception {
    leader.packets(FIRST, 1);
    leader.packets(SECOND, 1);
    leading.source().start(cluster);
    await().until(() -> held("T", FIRST) != null && held("T", SECOND) != null);

    leader.run("bash", "-c", "echo -" + FIRST + " > " + table(leader, "T"));
    await().until(() -> held("T", FIRST) == null);
    assertThat(held("T", SECOND)).isNotNull();
    assertThat(cluster.replacements()).isZero();
  }
}
