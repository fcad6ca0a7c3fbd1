package io.ssyncd.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.LoadedClusterFixture;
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
 * Suspends the leader with SIGSTOP under client traffic, and resumes it after another member has
 * been elected.
 */
class SuspendedLeaderTest extends LoadedClusterFixture {
  private static final Logger log = LoggerFactory.getLogger(SuspendedLeaderTest.class);
  private static final int STALE = 20;

  @Test
  @Tag("failover")
  void deposedLeaderForwardsItsSessionsAfterResuming() {
    runRounds(1);
  }

  /**
   * To run this test manually, use {@code -Dssyncd.tests=soak -Dtest=SuspendedLeaderTest
   * -Dssyncd.rounds=10}.
   */
  @Test
  @Tag("soak")
  @Timeout(value = 2, unit = TimeUnit.HOURS)
  void repeatedlySuspendedLeaderForwardsItsSessions() {
    runRounds(Integer.getInteger("ssyncd.rounds", 50));
  }

  private void runRounds(int rounds) {
    for (int round = 1; round <= rounds; round++) {
      suspendAndResumeLeader("stale-" + round + "-");
    }
    log.info("SIGSTOP of the leader to the first session of the next: {}", pauses);
  }

  private void suspendAndResumeLeader(String stale) {
    TestClusterMember oldLeader = cluster.awaitLeader();
    acknowledged.startCollectingCommittedKeys(cluster);
    clients.start();
    cluster.awaitThat(
        "clients acknowledged",
        () -> acknowledged.countKeysWithPrefix(clients.currentSessionKeyPrefix(oldLeader)) >= 50);
    List<TestClusterMember> followers = cluster.followers();

    long suspended = System.nanoTime();
    oldLeader.suspend();
    // Stop the traffic before the socket to the suspended daemon fills up, because Pound would then
    // block too.
    clients.stopTrafficTo(oldLeader);
    pauses.add(suspended, awaitFirstAcknowledgedNanos(followers));

    oldLeader.pound("f1").simulateClientRequests(stale, STALE);
    List<String> oldLeaderSessions = oldLeader.pound("f1").sessions();
    oldLeader.resume();
    cluster.await(
        "the old leader follows",
        () -> oldLeader.status().filter(s -> s.path("role").asText().equals("follower")));
    cluster.awaitThat(
        "the successor has committed the sessions of the old leader's Pound",
        () -> acknowledged.countKeysWithPrefix(stale) == STALE);

    assertThat(RecoveryAssertions.assertRecovered(cluster, acknowledged, clients)).isIn(followers);
    // Standby sync adds the new leader's sessions to the deposed leader's Pound, but must not
    // change the existing sessions.
    assertThat(oldLeader.pound("f1").sessions()).containsAll(oldLeaderSessions);
  }
}
