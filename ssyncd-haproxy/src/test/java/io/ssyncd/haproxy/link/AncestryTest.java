package io.ssyncd.haproxy.link;

import static io.ssyncd.haproxy.peers.TestEntries.KEY;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TestEntries;
import io.ssyncd.haproxy.reconcile.ClearedEntries;
import io.ssyncd.haproxy.reconcile.Mode;
import io.ssyncd.haproxy.table.LocalEntry;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * What a reloaded HAProxy's entries mean. The balancer a is an active-standby leader, which needs
 * no other balancer to delete a record.
 */
class AncestryTest {
  private final ScriptedCluster cluster = new ScriptedCluster(Mode.ACTIVE_STANDBY);
  private final ScriptedBalancer leader = cluster.balancer("a");

  @BeforeEach
  void lead() {
    leader.daemon().leadingSinceMs = cluster.nowMs();
    check(leader, List.of());
  }

  /** Runs a full read in which HAProxy shows these entries. */
  private static void check(ScriptedBalancer at, List<StickEntry> entries) {
    at.tables.observer.onReadStarted();
    entries.forEach(at::read);
    at.tables.observer.onMissingEntries(/* periodic= */ true, /* intervalMs= */ 1000);
    at.tables.observer.onReadCompleted();
  }

  /** Follows {@link PeerWriter#findEarlierLosses} on a new connection, and then writes. */
  private static void restore(
      ScriptedBalancer at, List<StickEntry> entries, boolean transferComplete) {
    check(at, entries);
    at.tables.ancestry.decide(transferComplete);
    at.tables.observer.expectation = at.tables.ancestry.expectMissingEntries();
    check(at, entries);
    at.tables.observer.expectation = Ancestry.Expectation.NONE;
    at.writeAll();
  }

  private static void reload(ScriptedBalancer at, List<StickEntry> transferred) {
    at.replaceProcess();
    restore(at, transferred, /* transferComplete= */ true);
  }

  /** Reloads a table that is in use, and loses the client of the scripts. */
  private void reloadBusyTable(ScriptedBalancer at) {
    List<StickEntry> others = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      others.add(cluster.entry(TestEntries.key("other" + i), "server=web1"));
    }
    others.forEach(at::use);
    cluster.pass(500);
    reload(at, others);
  }

  private void writeWithoutConfirmation(String values) {
    StickEntry entry = cluster.entry(KEY, values);
    cluster.commit(entry);
    leader.applyLog();
    leader.tables.out.put(entry, leader.tables.get(KEY), LocalEntry.Origin.SENT);
  }

  private void expectAfterAPoll(String expectation) {
    cluster.run("poll a; wait 2000; expect " + expectation);
  }

  @Test
  void aZeroAfterACompleteTransferLiftsABan() {
    cluster.run("commit server=web1 gpt0=1; wait 2000");
    reload(leader, List.of(cluster.entry(KEY, "server=web1 gpt0=0")));
    expectAfterAPoll("gpt0=0 on all");
  }

  @Test
  void aZeroLiftsABanAlthoughThePreviousDaemonNeverHadAQuorum() {
    cluster.run("commit server=web1 gpt0=1; wait 2000; isolate b");
    cluster.balancer("b").reboot();
    cluster.run("expect gpt0=1 on b; stop b; wait 2000; lift on b; heal; start b; wait 2000");
    cluster.run("expect server=web1 gpt0=0 on all");
  }

  @Test
  void aBanAfterABootOverridesAnEarlierUnbanAlthoughTheClockIsBehind() {
    cluster.run("commit server=web1 gpt0=1; wait 2000; lift on a; wait 2000; isolate b");
    ScriptedBalancer rebooted = cluster.balancer("b");
    rebooted.clockErrorMs = -10_000;
    rebooted.reboot(cluster.entry(KEY, "gpt0=1").withUsedMs(cluster.nowMs() - 10_000));
    cluster.run("expect gpt0=1 on b; heal; wait 5000; expect server=web1 gpt0=1 on all");
  }

  @Test
  void aBanAfterAPowerLossOverridesAnEarlierUnban() {
    cluster.run("commit server=web1 gpt0=1; wait 2000; lift on a; wait 2000");
    cluster.balancer("b").losePower();
    cluster.run("wait 6000; ban on b; start b; wait 2000; expect server=web1 gpt0=1 on all");
  }

  @Test
  void aBanAfterAPowerLossYieldsToALaterUnban() {
    cluster.run("commit server=web1 gpt0=1; wait 2000");
    cluster.balancer("b").losePower();
    cluster.run("wait 6000; ban on b; wait 2000; lift on a; wait 2000; use on b");
    cluster.run("start b; wait 2000; expect server=web1 gpt0=0 on all");
  }

  @Test
  void anOutdatedBanThatWasRestoredAfterAPowerLossStaysLifted() {
    cluster.run("commit server=web1 gpt0=1; wait 2000");
    ScriptedBalancer rebooted = cluster.balancer("b");
    StickEntry outdated = rebooted.entry();
    cluster.run("lift on a; wait 2000");
    rebooted.losePower();
    rebooted.use(outdated);
    cluster.run("wait 6000; start b; wait 2000; expect server=web1 gpt0=0 on all");
  }

  @Test
  void aBanAfterAPowerLossIsJudgedOnlyByACurrentReplica() {
    cluster.run("commit server=web1 gpt0=1; wait 2000; lift on a; wait 2000");
    cluster.balancer("b").losePower();
    cluster.run(
        "wait 6000; set server=web1 gpt0=1 on b; ban on a; wait 2000; lift on a; wait 2000");
    cluster.run("use on b; isolate b; start b; wait 2000; heal; wait 2000; expect gpt0=0 on all");
  }

  @Test
  void aBanThatAnAbortedTransferHasDeliveredStaysLifted() {
    cluster.run("commit server=web1 gpt0=1; wait 2000; lift on a; wait 2000");
    cluster.balancer("b").losePower();
    cluster.balancer("b").transferStarted = true;
    cluster.run("wait 6000; ban on b; start b; wait 2000; expect server=web1 gpt0=0 on all");
  }

  @Test
  void aZeroAfterAPowerLossLiftsNoBan() {
    cluster.run("commit server=web1 gpt0=1; wait 2000");
    cluster.balancer("b").losePower();
    cluster.run("wait 6000; set server=web2 on b; start b; wait 2000; expect gpt0=1 on all");
  }

  @Test
  void aBanThatAWrongGuessOfTheTimeLetExpireIsNotLifted() {
    cluster.run("commit server=web1 gpt0=1; wait 2000; isolate b");
    ScriptedBalancer rebooted = cluster.balancer("b");
    rebooted.clockErrorMs = TestEntries.EXPIRE_MS;
    rebooted.reboot();
    cluster.run("expect none on b; stop b; wait 2000; set server=web1 on b; heal");
    rebooted.clockErrorMs = 0;
    cluster.run("start b; wait 2000; expect server=web1 gpt0=1 on all");
  }

  @Test
  void aRestoredSessionDoesNotOutlastAClearOnAllBalancersAfterADaemonsRestart() {
    cluster.run("commit server=web1; wait 2000; lose on b as CLEARED; expect server=web1 on b");
    cluster.run("stop b; start b; stop b; start b; lose on c as CLEARED; lose on a as CLEARED");
    expectAfterAPoll("none on all");
  }

  @Test
  void aRestoredSessionThatWasUsedDuringTheOutageStays() {
    cluster.run("commit server=web1; wait 2000; lose on b as CLEARED");
    cluster.run("stop b; use on b; start b; lose on c as CLEARED; lose on a as CLEARED");
    expectAfterAPoll("server=web1 on all");
  }

  @Test
  void aRestartedStandbyConfirmsNoLossThatItNeverHad() {
    cluster.run("commit server=web1; wait 2000");
    for (int i = 0; i < 5000; i++) {
      cluster
          .balancer("b")
          .daemon()
          .cleared
          .add(
              cluster.entry(TestEntries.key("other" + i), "server=web1"),
              /* absent= */ false,
              ClearedEntries.Support.UNCONFIRMED,
              0,
              0,
              cluster.nowMs());
    }
    cluster.run("stop b; start b; lose on c as CLEARED; lose on a as CLEARED");
    expectAfterAPoll("server=web1 on all");
  }

  @Test
  void aBanThatTheOldProcessNeverReadIsNotLifted() {
    cluster.run("commit server=web1; wait 2000");
    StickEntry transferred = leader.entry(KEY);
    writeWithoutConfirmation("server=web1 gpt0=1");
    reload(leader, List.of(transferred));
    expectAfterAPoll("gpt0=1 on all");
  }

  @Test
  void anEntryThatACompleteTransferLacksIsDeleted() {
    cluster.run("commit server=web1 gpt0=1; wait 2000");
    reload(leader, List.of());
    expectAfterAPoll("none on all");
  }

  @Test
  void anEntryThatTheOldProcessNeverReadIsNotDeleted() {
    writeWithoutConfirmation("server=web1 gpt0=1");
    reload(leader, List.of());
    expectAfterAPoll("server=web1 gpt0=1 on all");
  }

  @Test
  void aReconnectRightAfterAReloadWithoutATransferDeletesNothing() {
    cluster.run("commit server=web1 gpt0=1; wait 2000");
    leader.replaceProcess();
    check(leader, List.of());
    leader.tables.onClosed();
    leader.connect();
    leader.tables.onReconnectedToSameProcess();
    restore(leader, List.of(), /* transferComplete= */ false);
    expectAfterAPoll("server=web1 gpt0=1 on all");
  }

  @Test
  void aSessionThatABusyTransferLacksIsRestoredAtOnce() {
    cluster.run("commit server=web1; wait 2000");
    reloadBusyTable(leader);
    cluster.run("expect server=web1 on all");
    expectAfterAPoll("server=web1 on all");
  }

  @Test
  void aBanThatOneBusyTransferLacksReturnsAfterTheWindow() {
    cluster.run("commit server=web1 gpt0=1; wait 2000");
    reloadBusyTable(leader);
    expectAfterAPoll("gpt0=1 on b c log");
    cluster.run("expect none on a; wait 31000");
    expectAfterAPoll("gpt0=1 on all");
  }

  @Test
  void aBanThatAllBusyTransfersLackIsDeleted() {
    cluster.run("commit server=web1 gpt0=1; wait 2000");
    cluster.balancers.values().forEach(this::reloadBusyTable);
    expectAfterAPoll("none on all");
  }

  @Test
  void aLoneBalancerRestoresABanThatABusyTransferLacks() {
    cluster.run("commit server=web1 gpt0=1; wait 2000");
    cluster.balancers.keySet().retainAll(List.of("a"));
    reloadBusyTable(leader);
    cluster.run("expect gpt0=1 on a");
    expectAfterAPoll("gpt0=1 on a log");
  }
}
