package io.ssyncd.haproxy.share;

import static io.ssyncd.haproxy.peers.TestEntries.KEY;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.link.ScriptedCluster;
import io.ssyncd.haproxy.peers.TestEntries;
import io.ssyncd.haproxy.reconcile.Mode;
import io.ssyncd.haproxy.reconcile.StickChange;
import io.ssyncd.session.OpaqueKey;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Direct messages between balancers. {@link ScriptedCluster} defines the words of the scripts. */
class DirectSharingTest {
  private static final String ASSIGNED = "set server=web1 on a; wait 2000;";

  private static void inBothModes(String script) {
    for (Mode mode : Mode.values()) {
      new ScriptedCluster(mode).run(script);
    }
  }

  @Test
  void entriesBansAndUnbansArriveAtOnceWithoutAQuorum() {
    inBothModes(
        """
        cut all; set server=web1 on a; expect server=web1 on a b c
        ban on b; expect gpt0=1 on a b c; lift on c; expect gpt0=0 on a b c; expect none on log
        heal; wait 2000; expect server=web1 gpt0=0 on all; expect idle
        """);
  }

  @Test
  void aMessageNeverReplacesACommittedServer() {
    inBothModes(
        """
        isolate b; set server=web1 on a; wait 2000; set server=web2 gpt0=1 on b; hold
        cut b; wait 2000; stop b; deliver; expect server=web1 gpt0=1 on a c
        wait 2000; expect server=web1 gpt0=1 on a c log
        """);
  }

  @Test
  void aMessageNeverRevivesAnEntryWhosePurgeTheReceiverHasSeen() {
    inBothModes(
        ASSIGNED
            + """
            cut b; purge; wait 10; ban on b; wait 2000; repeat; expect none on a c log
            heal; wait 2000; expect none on all; expect idle
            """);
  }

  @Test
  void aRepeatedMessageDoesNotReviveADeletedEntry() {
    inBothModes("ban on a; wait 2000; delete; repeat; wait 2000; expect none on all");
  }

  @Test
  void aLateBanDoesNotApplyToTheEntryThatFollowedItsDeletion() {
    inBothModes(
        """
        ban on a; wait 2000; delete; set server=web1 on b; wait 2000
        repeat; wait 2000; expect gpt0=0 on all
        """);
  }

  @Test
  void aReceivedBanRevivesNothingFromAnOutdatedReplica() {
    ScriptedCluster cluster = new ScriptedCluster(Mode.ACTIVE_ACTIVE);
    cluster.run("commit server=web1; wait 2000; isolate c; delete; wait 2000; stop b");
    cluster.run("cut all; ban on a; wait 2000; stop a; heal; wait 3000; expect gpt0=1 on log");
    assertThat(cluster.show("log")).doesNotContain("web1");
  }

  @Test
  void aReturningBalancerDoesNotCommitAReceivedBanThatWasDeletedMeanwhile() {
    inBothModes(
        """
        cut c; ban on a; wait 200; isolate c; delete; set server=web1 on b; wait 2000
        heal; wait 2000; expect gpt0=0 on all; expect idle
        """);
  }

  @Test
  void aChangeIsCommittedAlthoughItsOriginHasDied() {
    inBothModes(
        """
        cut all; set server=web1 gpt0=1 on a; stop a; wait 5000
        heal; wait 2000; expect server=web1 gpt0=1 on all; expect idle
        """);
  }

  @Test
  void lostMessagesAreSentAgainWithoutAQuorum() {
    inBothModes(
        """
        cut all; set server=web1 on a; wait 3000; hold; ban on a; drop; expect gpt0=0 on b c
        wait 1500; expect gpt0=1 on a b c
        """);
  }

  @Test
  void aBalancerThatWasUnreachableOrStoppedCatchesUpWithoutAQuorum() {
    inBothModes(
        """
        cut all; isolate b; stop c; set server=web1 gpt0=1 on a; wait 3000
        cut b; start c; wait 2000; expect server=web1 gpt0=1 on a b c
        """);
  }

  @Test
  void aRepeatedBanDoesNotUndoALaterUnban() {
    for (String quorum : List.of("heal;", "cut all;")) {
      inBothModes(
          ASSIGNED
              + quorum
              + """
              ban on a; lift on b; wait 2000; repeat; expect gpt0=0 on a b c
              heal; wait 2000; repeat; wait 2000; expect gpt0=0 on all; expect idle
              """);
    }
  }

  @Test
  void concurrentAssignmentsConvergeWithoutAQuorum() {
    String race = "cut all; hold; set server=web2 on a; set server=web1 on b; deliver; wait 3000;";
    String outcome =
        "expect server=%1$s on a b c; repeat; expect server=%1$s on a b c;"
            + "heal; wait 2000; expect server=%1$s on all";
    new ScriptedCluster(Mode.ACTIVE_ACTIVE).run(race + outcome.formatted("web2"));
    new ScriptedCluster(Mode.ACTIVE_STANDBY).run(race + outcome.formatted("web1"));
  }

  @Test
  void aMoveFromAnUncommittedServerArrivesAndHolds() {
    inBothModes(
        """
        cut all; set server=web1 on a; wait 3000; down web1; set server=web2 on b
        expect server=web2 on a b c; repeat; expect server=web2 on a b c
        heal; wait 2000; expect server=web2 on all; expect idle
        """);
  }

  @Test
  void aLostMoveFromAnUncommittedServerIsSentAgain() {
    inBothModes(
        """
        cut all; set server=web1 on a; wait 3000; hold; set server=web2 on b; drop
        wait 2000; expect server=web2 on a b c
        """);
  }

  @Test
  void aReturnToAnUncommittedServerArrivesAndIsCommitted() {
    inBothModes(
        """
        cut all; set server=web1 on a; wait 3000; set server=web2 on a; wait 11000
        set server=web1 on a; expect server=web1 on a b c; repeat; expect server=web1 on a b c
        heal; wait 2000; expect server=web1 on all; expect idle
        """);
  }

  @Test
  void aUseReachesTheOtherBalancersWithoutACommit() {
    ScriptedCluster cluster = new ScriptedCluster(Mode.ACTIVE_ACTIVE).run(ASSIGNED + "wait 1");
    long usedMs = cluster.nowMs();
    cluster.run("use on b");
    DirectReceiver receiver = cluster.balancer("c").daemon().receiver;
    assertThat(receiver.lastUseOf(KEY)).isEqualTo(usedMs);
    assertThat(cluster.commits()).isEqualTo(1);

    cluster.run("wait 10000; use on a; wait 61000");
    assertThat(receiver.lastUseOf(KEY)).as("after its record has overtaken it").isZero();
  }

  @Test
  void aUsedEntryOutlivesItsExpireWithoutAQuorum() {
    inBothModes(
        "cut all; set server=web1 on a; wait 40000; use on a; wait 40000;"
            + "expect server=web1 on a b c");
  }

  @Test
  void aVoidedChangeIsNotRetriedWhileHaproxyIsAway() {
    ScriptedCluster cluster = new ScriptedCluster(Mode.ACTIVE_ACTIVE, /* expireMs= */ 0);
    cluster.run("set gpt0=1 gpc0=1 on a; wait 2000; isolate b; count on b; delete");
    cluster.run("pause b; heal; wait 2000");
    int proposals = cluster.proposals();
    cluster.run("wait 5000");
    assertThat(cluster.proposals()).isEqualTo(proposals);
    cluster.run("resume b; wait 10; expect none on all; expect idle");
  }

  @Test
  void nothingIsSentWhileAMemberRunsAnEarlierRelease() {
    ScriptedCluster cluster = new ScriptedCluster(Mode.ACTIVE_ACTIVE);
    cluster.upgraded = false;
    cluster.run("cut all; ban on a; wait 2000; expect none on b c; heal; wait 500");
    cluster.run("expect gpt0=1 on all");
  }

  @Test
  void aBanOvertakesAFloodWhoseRestFollowsWithoutAQuorum() {
    ScriptedCluster cluster = new ScriptedCluster(Mode.ACTIVE_ACTIVE).run("cut all");
    List<OpaqueKey> flood = flood(cluster, 2000);
    cluster.run("ban on a; expect gpt0=1 on a b c");
    assertThat(flood).anyMatch(key -> cluster.balancer("b").entry(key) == null);
    cluster.run("wait 2000");
    assertThat(flood).allMatch(key -> cluster.balancer("b").entry(key) != null);
  }

  @Test
  void aFullQueueRefusesNewClientsButTakesABan() {
    ScriptedCluster cluster = new ScriptedCluster(Mode.ACTIVE_STANDBY).run("stop b; stop c; cut a");
    List<OpaqueKey> flood = flood(cluster, PendingChanges.MAX_KEYS + 10);
    OpaqueKey refused = flood.get(flood.size() - 1);
    cluster.run("ban on a");
    assertThat(cluster.balancer("a").daemon().proposer.pendingKeys().size())
        .isEqualTo(PendingChanges.MAX_KEYS + 1);

    cluster.run("heal; wait 2000; expect idle; expect gpt0=1 on log");
    assertThat(cluster.record(refused)).isNull();
    cluster.run("refill a; wait 500");
    assertThat(cluster.record(refused)).isNotNull();
  }

  private static List<OpaqueKey> flood(ScriptedCluster cluster, int clients) {
    List<OpaqueKey> keys =
        IntStream.range(0, clients).mapToObj(i -> TestEntries.key("" + i)).toList();
    keys.forEach(key -> cluster.balancer("a").use(cluster.entry(key, "server=web1")));
    return keys;
  }

  @Test
  void aRestartedHaproxyGetsUncommittedEntriesBackFromItsDaemonOrItsNeighbours() {
    for (String restart : List.of("restart a; refill a", "restart a; stop a baseless; start a")) {
      inBothModes(
          """
          cut all; set server=web1 gpt0=1 on a; wait 3000; %s; wait 2000
          expect server=web1 gpt0=1 on a b c; expect none on log
          heal; wait 2000; expect server=web1 gpt0=1 on all; expect idle
          """
              .formatted(restart));
    }
  }

  @Test
  void oneMessageCarriesSeveralChangesOrUsesOfATable() {
    ScriptedCluster cluster = new ScriptedCluster(Mode.ACTIVE_ACTIVE).run("cut all");
    List<OpaqueKey> keys = List.of(KEY, TestEntries.key("second"), TestEntries.key("third"));
    DirectMessage changes = new DirectMessage();
    DirectMessage uses = new DirectMessage();
    long usedMs = cluster.nowMs() + 1;
    for (OpaqueKey key : keys) {
      changes.addChange(
          new StickChange(cluster.entry(key, "server=web1"), null, false, StickChange.NEVER_VOID),
          cluster.nowMs(),
          0);
      uses.addUse(key, usedMs);
    }
    DirectReceiver receiver = cluster.balancer("b").daemon().receiver;

    receiver.receive("a", changes.encode(DirectMessage.CHANGES, 1, 1, 0));
    cluster.pass(1);
    receiver.receive("a", uses.encode(DirectMessage.USES));

    assertThat(keys).allMatch(key -> cluster.balancer("b").entry(key) != null);
    assertThat(keys).map(receiver::lastUseOf).containsOnly(usedMs);
  }

  @Test
  void aTruncatedMessageIsIgnored() {
    ScriptedCluster cluster = new ScriptedCluster(Mode.ACTIVE_ACTIVE);
    DirectMessage message = new DirectMessage();
    message.addChange(
        new StickChange(cluster.entry(KEY, "server=web1"), null, false, StickChange.NEVER_VOID),
        cluster.nowMs(),
        0);
    byte[] whole = message.encode(DirectMessage.CHANGES, 1, 1, 0);
    DirectReceiver receiver = cluster.balancer("b").daemon().receiver;
    for (int length = 0; length < whole.length; length++) {
      receiver.receive("a", Arrays.copyOf(whole, length));
    }
    cluster.run("wait 2000; expect none on all");
    receiver.receive("a", whole);
    cluster.run("wait 2000; expect server=web1 on all");
  }
}
