package io.ssyncd.haproxy.reconcile;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.link.ScriptedCluster;
import io.ssyncd.haproxy.peers.TestEntries;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** The rules for one key, as scripts of events. {@link ScriptedCluster} defines their words. */
class ReconcilerTest {
  private static final String ASSIGNED = "set server=web1 on a; wait 2000;";
  private static final String BANNED = "set server=web1 gpt0=1 on a; wait 2000;";

  private static void inBothModes(String script) {
    for (Mode mode : Mode.values()) {
      new ScriptedCluster(mode).run(script);
    }
  }

  private static void withAndWithoutExpire(String script) {
    inBothModes(script);
    for (Mode mode : Mode.values()) {
      new ScriptedCluster(mode, /* expireMs= */ 0).run(script);
    }
  }

  private static void activeActive(String script) {
    new ScriptedCluster(Mode.ACTIVE_ACTIVE).run(script);
  }

  private static void activeStandby(String script) {
    new ScriptedCluster(Mode.ACTIVE_STANDBY).run(script);
  }

  // The local value equals its base.

  @Test
  void anUnchangedEntryFollowsItsRecord() {
    withAndWithoutExpire(
        """
        commit server=web1; expect server=web1 on all
        commit gpt0=1 gpc0=4; expect gpt0=1 gpc0=4 on all
        commit server=web2 gpt0=0 gpc0=0; expect server=web2 gpt0=0 gpc0=0 on all
        delete; wait 2000; expect none on all; expect idle
        """);
  }

  @Test
  void aDeletionAlsoErasesTheEntryWhereItWasCreated() {
    withAndWithoutExpire(BANNED + "delete; wait 2000; expect none on all");
  }

  // The local value has changed, and the key has a record.

  @Test
  void aUseOnACutOffBalancerDoesNotUndoAnUnban() {
    withAndWithoutExpire(
        BANNED
            + """
            isolate b; lift on a; wait 10000; count on b; expect gpt0=1 on b
            heal; wait 2000; expect gpt0=0 gpc0=1 on all; expect idle
            """);
  }

  @Test
  void aUseOnACutOffBalancerDoesNotLiftABan() {
    withAndWithoutExpire(
        ASSIGNED
            + "isolate b; ban on a; wait 10000; count on b; heal; wait 2000; expect gpt0=1 on all");
  }

  @Test
  void theLaterDecisionWinsWhicheverCommitsFirst() {
    withAndWithoutExpire(
        ASSIGNED
            + """
            isolate b; ban on b; wait 10; ban on a; lift on a; wait 1000
            heal; wait 2000; expect gpt0=0 on all
            isolate b; ban on a; lift on a; wait 10; ban on b
            heal; wait 2000; expect gpt0=1 on all
            """);
  }

  @Test
  void changesOfDifferentValuesAllSurvive() {
    withAndWithoutExpire(
        ASSIGNED
            + """
            isolate all; ban on a; set gpc0=3 on c; set server=web2 on b
            heal; wait 2000; expect server=web2 gpt0=1 gpc0=3 on all
            """);
  }

  @Test
  void changesWithoutAQuorumStayLocalAndAreCommittedInOrder() {
    inBothModes(
        ASSIGNED
            + """
            isolate a; ban on a; set server=web2 on a; refill a; expect server=web2 gpt0=1 on a
            lift on a; heal; wait 2000; expect server=web2 gpt0=0 on all
            """);
  }

  @Test
  void aConflictGoesToTheFirstAssignmentOrToTheLaterUse() {
    String conflict =
        "isolate b; set server=web1 on a; wait 2000; set server=web2 on b; heal; wait 2000;";
    activeActive(conflict + "expect server=web1 on all");
    activeStandby(conflict + "expect server=web2 on all");
  }

  @Test
  void anEarlierUseDoesNotReplaceACommittedServer() {
    inBothModes(
        """
        isolate b; set server=web2 on b; wait 2000; set server=web1 on a; wait 500
        heal; wait 2000; expect server=web1 on all
        """);
  }

  @Test
  void aRestartedHaproxyMovesNoClientAndLiftsNoBan() {
    withAndWithoutExpire(
        BANNED
            + """
            restart b; set server=web2 on b; refill b; wait 2000
            expect server=web1 gpt0=1 on all
            """);
  }

  @Test
  void aNewAssignmentReplacesAServerThatIsDown() {
    inBothModes(
        ASSIGNED
            + """
            down web1; restart b; set server=web2 on b; refill b; wait 2000
            expect server=web2 on all
            """);
  }

  // The local value has changed, and the record is deleted or has never existed.

  @Test
  void aUseOfADeletedBanDoesNotBringItBack() {
    withAndWithoutExpire(
        BANNED
            + """
            count on a; wait 500; isolate b; delete; wait 10000; count on b
            heal; wait 2000; expect none on all
            expect idle
            """);
  }

  @Test
  void aUseThatCrossesTheErasureOfABanDoesNotBringItBack() {
    inBothModes(BANNED + "pause b; delete; use on b; resume b; wait 2000; expect none on all");
  }

  @Test
  void aUseKeepsADeletedSessionButNotAPurgedOne() {
    inBothModes(
        ASSIGNED + "pause b; delete; use on b; resume b; wait 2000; expect server=web1 on all");
    inBothModes(
        ASSIGNED + "isolate b; purge; wait 10000; use on b; heal; wait 2000; expect none on all");
  }

  @Test
  void aUseWithoutADaemonKeepsASessionOnlyIfItFollowsTheDeletion() {
    String outage = ASSIGNED + "stop b; wait 5000; ";
    inBothModes(outage + "use on b; wait 2000; delete; start b; wait 2000; expect none on all");
    inBothModes(
        outage + "delete; wait 2000; use on b; start b; wait 2000; expect server=web1 on all");
  }

  @Test
  void aNewBanIsRestoredWhereItsClearedPredecessorWasStillMirrored() {
    withAndWithoutExpire(
        "ban on a; wait 2000; lose on c as CLEARED; pause b; wait 500; ban on c; wait 50;"
            + " lose on b as CLEARED; resume b; expect gpt0=1 on all");
  }

  @Test
  void aNewBanSurvivesAConcurrentDeletion() {
    withAndWithoutExpire(
        ASSIGNED + "isolate b; ban on b; delete; heal; wait 2000; expect gpt0=1 on all");
  }

  @Test
  void aPurgedClientCanBeBannedAgain() {
    withAndWithoutExpire(
        BANNED + "purge; expect none on all; ban on b; wait 2000; expect gpt0=1 on all");
  }

  @Test
  void aNewEntryIsCommittedOnce() {
    for (Mode mode : Mode.values()) {
      ScriptedCluster cluster = new ScriptedCluster(mode);
      cluster.run("set server=web1 on a; wait 5000; expect server=web1 on all; expect idle");
      assertThat(cluster.proposals()).isEqualTo(1);
    }
  }

  @Test
  void anExpiredBanDoesNotBindTheClientsNextEntry() {
    inBothModes(
        BANNED
            + """
            wait 58000; expect none on all
            set server=web2 on b; wait 2000; expect server=web2 gpt0=0 on all
            """);
  }

  @Test
  void aUseIsCommittedOnlyAfterTheRefreshInterval() {
    for (Mode mode : Mode.values()) {
      ScriptedCluster cluster = new ScriptedCluster(mode).run(ASSIGNED + "use on b; wait 5000");
      assertThat(cluster.commits()).isEqualTo(1);
      cluster.run("use on b; wait 59000; expect server=web1 on all; wait 1000; expect none on all");
    }
  }

  // Each lineage of the base.

  @ParameterizedTest
  @CsvSource({
    "KEPT, gpt0=0",
    "CLEARED, gpt0=0",
    "MAYBE_RECREATED, gpt0=1",
    "CREATED, gpt0=1",
    "UNKNOWN, gpt0=1"
  })
  void aZeroLiftsABanOnlyInAKeptOrClearedEntry(Base.Lineage lineage, String expected) {
    inBothModes(
        BANNED
            + "find server=web1 gpt0=0 on b as %s; wait 2000; expect %s on all"
                .formatted(lineage, expected));
  }

  @ParameterizedTest
  @EnumSource(Base.Lineage.class)
  void aBanCountsInEveryLineage(Base.Lineage lineage) {
    inBothModes(
        ASSIGNED
            + "find server=web1 gpt0=1 on b as %s; wait 2000; expect gpt0=1 on all"
                .formatted(lineage));
  }

  @ParameterizedTest
  @EnumSource(Base.Lineage.class)
  void anUndatedBanYieldsToADecisionSinceItsBase(Base.Lineage lineage) {
    inBothModes(
        ASSIGNED
            + """
            pause b; ban on a; lift on a; wait 2000; find server=web1 gpt0=1 on b as %s
            resume b; wait 2000; expect gpt0=0 on all
            """
                .formatted(lineage));
  }

  @ParameterizedTest
  @CsvSource({
    "KEPT, web2",
    "CLEARED, web2",
    "MAYBE_RECREATED, web1",
    "CREATED, web1",
    "UNKNOWN, web1"
  })
  void anotherServerIsAMoveOnlyInAKeptOrClearedEntry(Base.Lineage lineage, String expected) {
    activeActive(
        ASSIGNED
            + "find server=web2 on b as %s; wait 2000; expect server=%s on all"
                .formatted(lineage, expected));
  }

  // The base survives reloads and restarts of the daemon.

  @Test
  void aReturningDaemonDoesNotBringALiftedBanBack() {
    for (String stop : List.of("stop b", "stop b baseless")) {
      withAndWithoutExpire(
          BANNED
              + stop
              + "; lift on a; wait 3000; count on b; start b; wait 2000; expect gpt0=0 on all");
    }
  }

  @Test
  void aReturningDaemonDoesNotBringADeletedBanBack() {
    for (String removal : List.of("delete", "purge")) {
      withAndWithoutExpire(
          BANNED
              + "stop b; %s; wait 3000; use on b; start b; wait 2000; expect none on all"
                  .formatted(removal));
    }
  }

  @Test
  void decisionsFromWhileTheDaemonWasStoppedCountOnce() {
    withAndWithoutExpire(
        ASSIGNED
            + """
            stop b; ban on b; wait 3000; use on a; start b; wait 2000; expect gpt0=1 on all
            stop b; lift on b; wait 3000; use on a; start b; wait 2000; expect gpt0=0 on all
            ban on a; refill b; wait 2000; expect gpt0=1 on all
            """);
  }

  @Test
  void aReloadDoesNotBringALiftedBanBack() {
    withAndWithoutExpire(
        BANNED + "pause b; lift on a; reload b; resume b; wait 2000; expect gpt0=0 on all");
  }

  // Counters and rates.

  @Test
  void theHigherCountAndRateWin() {
    withAndWithoutExpire(
        ASSIGNED
            + """
            isolate all; set gpc0=7 rate=20 on a; set gpc0=3 rate=50 on b
            heal; wait 2000; expect gpc0=7 rate=50 on all
            """);
  }

  @Test
  void aCountFromBeforeAResetDoesNotReturn() {
    withAndWithoutExpire(
        """
        set server=web1 gpc0=9 rate=90 on a; wait 2000
        isolate b; set gpc0=0 rate=0 on a; wait 500; count on b; heal; wait 2000
        expect gpc0=0 rate=0 on all
        count on b; wait 500; count on c; wait 500; expect gpc0=2 rate=2 on all
        """);
  }

  @Test
  void aCountThatCrossesTheWriteOfAResetDoesNotUndoIt() {
    inBothModes(
        """
        set server=web1 gpc0=9 rate=90 on a; wait 2000
        pause b; set gpc0=0 rate=0 on a; wait 500; count on b; resume b; wait 2000
        expect gpc0=0 rate=0 on all
        """);
  }

  @Test
  void aRecreatedEntryResetsNoCount() {
    inBothModes(
        """
        set server=web1 gpc0=9 rate=90 on a; wait 2000
        find server=web1 gpc0=1 rate=1 on b as MAYBE_RECREATED; wait 2000
        expect gpc0=9 rate=90 on all
        """);
  }

  @Test
  void countsAreCommittedOncePerInterval() {
    ScriptedCluster cluster = new ScriptedCluster(Mode.ACTIVE_ACTIVE).run(ASSIGNED + "count on a");
    cluster.run("wait 200");
    int before = cluster.commits();
    cluster.run("count on a;".repeat(50) + "wait 200; expect gpc0=51 on all");
    assertThat(cluster.commits()).isEqualTo(before + 1);
  }

  // The entry is missing or lost.

  @Test
  void aMissingEntryIsRestored() {
    withAndWithoutExpire(BANNED + "restart b; expect none on b; refill b; expect gpt0=1 on all");
  }

  @ParameterizedTest
  @CsvSource({
    "ACTIVE_ACTIVE, CLEARED leading, none, gpt0=1",
    "ACTIVE_ACTIVE, EVICTED leading, none, gpt0=1",
    "ACTIVE_ACTIVE, CLEARED_OR_EVICTED leading, gpt0=1, gpt0=1",
    "ACTIVE_ACTIVE, CLEARED_OR_SKIPPED leading, none, gpt0=1",
    "ACTIVE_ACTIVE, NOT_STORED leading, gpt0=1, gpt0=1",
    "ACTIVE_STANDBY, CLEARED_OR_SKIPPED leading, none, gpt0=1",
    "ACTIVE_STANDBY, CLEARED, none, gpt0=1",
    "ACTIVE_STANDBY, EVICTED, none, gpt0=1",
    "ACTIVE_STANDBY, CLEARED_OR_EVICTED, gpt0=1, gpt0=1",
    "ACTIVE_STANDBY, NOT_STORED, gpt0=1, gpt0=1",
    "ACTIVE_STANDBY, CLEARED leading, none, none",
    "ACTIVE_STANDBY, EVICTED leading, none, none",
    "ACTIVE_STANDBY, CLEARED_OR_EVICTED leading, none, none",
    "ACTIVE_STANDBY, NOT_STORED leading, gpt0=1, gpt0=1"
  })
  void onlyTheServingLeadersLossRemovesARecord(Mode mode, String cause, String local, String log) {
    new ScriptedCluster(mode)
        .run(
            BANNED
                + "lose on a as %s; poll a; wait 2000; expect %s on a; expect %s on log"
                    .formatted(cause, local, log));
  }

  @Test
  void anEvictionLiftsNoBanOnAnotherBalancer() {
    inBothModes(BANNED + "lose on a as EVICTED leading; wait 2000; expect gpt0=1 on b c");
  }

  @Test
  void aBanThatAllBalancersHaveClearedIsDeleted() {
    withAndWithoutExpire(
        BANNED
            + """
            lose on a as CLEARED; poll a; refill a; expect none on a; expect gpt0=1 on b c log
            lose on b as CLEARED; lose on c as CLEARED; poll c; wait 2000; expect none on all
            """);
  }

  @Test
  void aBanThatOneBalancerHasClearedReturnsAfterTheWindow() {
    withAndWithoutExpire(
        BANNED + "lose on a as CLEARED; wait 33000; poll a; wait 10; expect gpt0=1 on all");
  }

  @Test
  void aStandbyGetsAClearedSessionBackAtOnce() {
    activeStandby(ASSIGNED + "lose on b as CLEARED; expect server=web1 on all");
  }

  @Test
  void aSessionThatATransferMayHaveSkippedIsRestoredAtOnce() {
    inBothModes(ASSIGNED + "lose on a as CLEARED_OR_SKIPPED leading; expect server=web1 on all");
  }

  @Test
  void aLossDoesNotDeleteALaterBan() {
    inBothModes(
        ASSIGNED
            + """
            pause a; ban on b; lose on a as CLEARED leading; poll a; resume a; wait 2000
            expect gpt0=1 on all
            """);
  }

  @Test
  void aRequestAfterAClearLiftsTheBanEverywhere() {
    withAndWithoutExpire(
        BANNED + "lose on a as CLEARED; set server=web1 on a; wait 2000; expect gpt0=0 on all");
  }

  /** Every history ends with one value everywhere, and with the tag of the last decision. */
  @ParameterizedTest
  @EnumSource(Mode.class)
  void randomHistoriesConverge(Mode mode) {
    long seed = Long.getLong("ssyncd.seed", 1);
    System.out.println("ReconcilerTest seed " + seed);
    Random random = new Random(seed);
    for (int round = 0; round < Integer.getInteger("ssyncd.histories", 150); round++) {
      ScriptedCluster cluster =
          new ScriptedCluster(mode, random.nextBoolean() ? TestEntries.EXPIRE_MS : 0);
      boolean removals = random.nextInt(3) == 0;
      String lastTag = null;
      for (int step = 0; step < 30; step++) {
        String at = pick(random, "a", "b", "c");
        String event = nextEvent(random, removals).replace("@", at);
        String before = cluster.show(at);
        cluster.run(event);
        if (event.startsWith("lift") && before.contains("gpt0=1")) {
          lastTag = "gpt0=0";
        } else if (event.startsWith("ban") && !before.contains("gpt0=1")) {
          lastTag = "gpt0=1";
        }
      }
      cluster.run("deliver; heal; wait 3000; expect idle");
      List<String> values = Stream.of("a", "b", "c", "log").map(cluster::show).toList();
      assertThat(values).as(cluster.history()).containsOnly(values.get(0));
      if (lastTag != null && !removals) {
        cluster.run("expect " + lastTag + " on all");
      }
    }
  }

  private static String nextEvent(Random random, boolean removals) {
    return switch (random.nextInt(removals ? 11 : 10)) {
      case 0, 1, 2 -> pick(random, "ban on @", "lift on @");
      case 3 ->
          pick(random, "set server=web1 on @", "set server=web2 on @", "set server=web3 on @");
      case 4, 5 -> pick(random, "use on @", "count on @", "count on @", "set gpc0=0 on @");
      case 6 -> pick(random, "cut @", "isolate @", "cut all", "heal", "heal");
      case 7 -> pick(random, "hold", "deliver", "drop", "repeat", "reload @");
      case 8, 9 -> "wait " + pick(random, "5", "100", "700", "1500");
      default -> pick(random, "purge", "delete");
    };
  }

  private static String pick(Random random, String... choices) {
    return choices[random.nextInt(choices.length)];
  }
}
