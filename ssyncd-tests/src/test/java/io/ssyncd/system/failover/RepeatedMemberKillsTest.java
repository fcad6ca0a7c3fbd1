package io.ssyncd.system.failover;

import io.ssyncd.system.LoadedClusterFixture;
import io.ssyncd.system.PauseDurations;
import io.ssyncd.system.RecoveryAssertions;
import io.ssyncd.testkit.TestClusterMember;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Repeatedly kills the leader, one follower, and then both followers under client traffic, with the
 * distribution's default timeouts, durability and JVM options. Each daemon's Pound is killed too,
 * because a surviving Pound may stop sending session events; see {@link PoundWithoutEventsTest}.
 */
@Tag("failover")
class RepeatedMemberKillsTest extends LoadedClusterFixture {
  private static final Logger log = LoggerFactory.getLogger(RepeatedMemberKillsTest.class);
  private static final int SESSIONS_PER_STEP = 50;

  /**
   * The number of rounds in the soak test. To run it manually, use {@code -Dssyncd.tests=soak
   * -Dtest=RepeatedMemberKillsTest -Dssyncd.rounds=10}.
   */
  private static final int SOAK_ROUNDS = Integer.getInteger("ssyncd.rounds", 50);

  private final PauseDurations followerLossPauses = new PauseDurations();

  @Test
  @Timeout(value = 10, unit = TimeUnit.MINUTES)
  void acknowledgedSessionsSurviveThreeRoundsOfKills() {
    runRounds(3);
  }

  @Test
  @Tag("soak")
  @Timeout(value = 2, unit = TimeUnit.HOURS)
  void acknowledgedSessionsSurviveManyRoundsOfKills() {
    runRounds(SOAK_ROUNDS);
  }

  private void runRounds(int rounds) {
    for (int round = 1; round <= rounds; round++) {
      killLeader(startTrafficAndAwaitLeader());
      restartAllAndAssertRecovery();
      killOneFollower(startTrafficAndAwaitLeader());
      restartAllAndAssertRecovery();
      killBothFollowers(startTrafficAndAwaitLeader());
      restartAllAndAssertRecovery();
      log.info(
          "round {}: {} sessions acknowledged, none lost", round, acknowledged.sessionKeyCount());
    }
    log.info("kill -9 of the leader to the first session of the next: {}", pauses);
    log.info("kill -9 of a follower to the next session: {}", followerLossPauses);
  }

  /**
   * Starts client traffic and returns the leader once it has committed some of the new sessions.
   */
  private TestClusterMember startTrafficAndAwaitLeader() {
    TestClusterMember leader = cluster.awaitLeader();
    acknowledged.startCollectingCommittedKeys(cluster);
    clients.start();
    awaitMoreAcknowledged(leader, 0);
    return leader;
  }

  private void awaitMoreAcknowledged(TestClusterMember leader, long baseline) {
    cluster.awaitThat(
        SESSIONS_PER_STEP + " more clients of " + leader.name() + " acknowledged",
        () ->
            acknowledged.countKeysWithPrefix(clients.currentSessionKeyPrefix(leader))
                >= baseline + SESSIONS_PER_STEP);
  }

  private void restartAllAndAssertRecovery() {
    clients.stop();
    cluster.startPounds().start();
    RecoveryAssertions.assertRecovered(cluster, acknowledged, clients);
  }

  private void killLeader(TestClusterMember leader) {
    List<TestClusterMember> followers = cluster.followers();
    long killed = System.nanoTime();
    leader.simulatePowerLoss();
    pauses.add(killed, awaitFirstAcknowledgedNanos(followers));
  }

  private void killOneFollower(TestClusterMember leader) {
    TestClusterMember follower = cluster.followers().get(0);
    long killed = System.nanoTime();
    follower.simulatePowerLoss();
    long before = acknowledged.countKeysWithPrefix(clients.currentSessionKeyPrefix(leader));
    cluster.awaitThat(
        "another client acknowledged",
        () -> acknowledged.countKeysWithPrefix(clients.currentSessionKeyPrefix(leader)) > before);
    followerLossPauses.add(killed, System.nanoTime());
    awaitMoreAcknowledged(leader, before);
  }

  private void killBothFollowers(TestClusterMember leader) {
    List<TestClusterMember> followers = cluster.followers();
    followers.get(0).simulatePowerLoss();
    awaitMoreAcknowledged(
        leader, acknowledged.countKeysWithPrefix(clients.currentSessionKeyPrefix(leader)));
    followers.get(1).simulatePowerLoss();
    cluster.await(
        "the leader says that it is alone and does not ingest",
        () ->
            leader
                .status()
                .filter(s -> !s.path("quorum").asBoolean(true))
                .filter(s -> !s.path("state").asText().equals("INGESTING")));
  }
}
