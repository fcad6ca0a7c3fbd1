package io.ssyncd.haproxy.link;

import static io.ssyncd.haproxy.peers.TestEntries.KEY;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.peers.PeerProtocol;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.reconcile.Mode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A ban or an unban counts although HAProxy withholds the name of the entry's server, or a transfer
 * may have changed that name. The server "?" stands for a withheld name.
 */
class DoubtfulServerTest {
  private static final int ID = 7;

  private final ScriptedCluster cluster = new ScriptedCluster(Mode.ACTIVE_ACTIVE);
  private final ScriptedBalancer balancer = cluster.balancer("a");

  private StickEntry entry(String server, int id, int tag) {
    StickEntry entry = cluster.entry(KEY, "server=" + server + " gpt0=" + tag);
    return server.equals("?")
        ? new StickEntry(
            KEY, entry.layout(), entry.usedMs(), PeerProtocol.UNKNOWN_SERVER, id, entry.values)
        : entry.withServerId(id);
  }

  private void assign(int tag) {
    balancer.use(entry("web1", ID, tag));
    cluster.pass(2000);
  }

  private void readAll(StickEntry entry) {
    balancer.tables.observer.onReadStarted();
    balancer.read(entry);
    balancer.tables.observer.onReadCompleted();
  }

  /** Refills a new process whose predecessor is suspended, and may still send its entries. */
  private void reloadWithoutTransfer(int tag) {
    balancer.replaceProcess();
    balancer.tables.transfers.onStalled();
    balancer.tables.ancestry.decide(/* transferComplete= */ false);
    balancer.writeAll();
    readAll(entry("web1", ID, tag));
    cluster.pass(2000);
  }

  private void expectAfterAFullWrite(String values) {
    cluster.pass(2000);
    balancer.writeAll();
    cluster.run("wait 2000; expect " + values + " on all; expect idle");
  }

  @ParameterizedTest
  @CsvSource({"?, false", "?, true", "web2, false", "web2, true"})
  void banThatAReadShowsBeforeItsUpdateSurvivesAnOverdueTransfer(String name, boolean suspect) {
    assign(0);
    reloadWithoutTransfer(0);
    if (suspect) {
      readAll(entry(name, ID, 0));
    }
    readAll(entry(name, ID, 1));
    balancer.use(entry(name.equals("?") ? "web1" : name, ID, 1));
    expectAfterAFullWrite("server=web1 gpt0=1");
  }

  @ParameterizedTest
  @ValueSource(strings = {"?", "web2"})
  void overdueTransferLiftsNoBan(String name) {
    assign(0);
    reloadWithoutTransfer(0);
    balancer.use(entry("web1", ID, 1));
    cluster.pass(2000);
    readAll(entry(name, ID, 0));
    expectAfterAFullWrite("server=web1 gpt0=1");
  }

  /** The write would overwrite a ban whose update HAProxy holds back during the read. */
  @ParameterizedTest
  @CsvSource({"0, server=web2 gpt0=0", "1, server=web1 gpt0=1"})
  void repairWaitsForTheEndOfTheReadUnlessItRestoresABan(int tag, String duringRead) {
    assign(0);
    reloadWithoutTransfer(0);
    balancer.use(entry("web1", ID, tag));
    cluster.pass(2000);
    balancer.tables.observer.onReadStarted();
    balancer.read(entry("web2", ID, 0));
    cluster.pass(100);
    assertThat(cluster.show("a")).startsWith(duringRead);

    balancer.tables.observer.onReadCompleted();
    cluster.run("wait 10; expect server=web1 gpt0=" + tag + " on all");
  }

  @Test
  void anotherBalancersCountsDoNotOverwriteABanThatAReadHoldsBack() {
    assign(0);
    cluster.run("count on b; wait 1000");
    balancer.tables.observer.onReadStarted();
    cluster.run("count on b; wait 1000; expect gpc0=2 on log; expect gpc0=1 on a");

    cluster.run("ban on a");
    balancer.tables.observer.onReadCompleted();
    cluster.run("wait 1000; expect gpt0=1 gpc0=2 on all");
  }

  @Test
  void banDoesNotWaitForTheNameOfASuspectServer() {
    assign(0);
    reloadWithoutTransfer(0);
    readAll(entry("?", ID, 0));
    balancer.use(entry("?", ID, 1));
    cluster.run("wait 10; expect server=web1 gpt0=1 on b c log");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void decisionInAReadThatWithholdsTheName(int tag) {
    assign(1 - tag);
    readAll(entry("?", ID, tag));
    balancer.use(entry("web1", ID, tag));
    expectAfterAFullWrite("server=web1 gpt0=" + tag);
  }

  @ParameterizedTest
  @CsvSource({"0, true", "1, true", "0, false", "1, false"})
  void decisionDoesNotWaitForTheNameOfANewServer(int tag, boolean live) {
    assign(1 - tag);
    if (live) {
      balancer.use(entry("?", ID + 1, tag));
    } else {
      readAll(entry("?", ID + 1, tag));
    }
    cluster.run("wait 10; expect server=web1 gpt0=" + tag + " on b c log");
    readAll(entry("web2", ID + 1, tag));
    expectAfterAFullWrite("server=web2 gpt0=" + tag);
  }

  @Test
  void unbanInTheReadThatNamesASuspectServer() {
    assign(1);
    balancer.tables.observer.onReadStarted();
    balancer.read(entry("?", ID, 1));
    balancer.read(entry("web1", ID, 0));
    balancer.tables.observer.onReadCompleted();
    expectAfterAFullWrite("server=web1 gpt0=0");
  }

  @ParameterizedTest
  @CsvSource({"?, 0", "?, 1", "web2, 0", "web2, 1"})
  void decisionDuringAReload(String name, int tag) {
    assign(1 - tag);
    balancer.replaceProcess();
    readAll(entry(name, ID, tag));
    readAll(entry(name, ID, tag));
    balancer.tables.ancestry.decide(/* transferComplete= */ true);
    balancer.writeAll();
    expectAfterAFullWrite("server=web1 gpt0=" + tag);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void decisionWhileTheDaemonWasDown(int tag) {
    assign(1 - tag);
    cluster.run("stop a");
    balancer.use(entry("?", ID, tag));
    cluster.run("start a");
    expectAfterAFullWrite("server=web1 gpt0=" + tag);
  }
}
