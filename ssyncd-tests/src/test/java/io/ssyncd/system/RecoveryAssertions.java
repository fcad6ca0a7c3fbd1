package io.ssyncd.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.CommittedSessionKeyCollector;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.SteadyClientTraffic;
import io.ssyncd.testkit.TestClusterMember;
import java.util.Set;

/** Asserts that a cluster has fully recovered after an injected fault. */
public final class RecoveryAssertions {
  private RecoveryAssertions() {}

  /**
   * Stops the client traffic, then asserts that all daemons are running, a leader exists, the
   * replicas are equal, and no acknowledged session is missing.
   *
   * @return the leader
   */
  public static TestClusterMember assertRecovered(
      DaemonCluster cluster,
      CommittedSessionKeyCollector acknowledged,
      SteadyClientTraffic clients) {
    clients.stop();
    TestClusterMember leader = cluster.awaitLeader();
    // A session that is acknowledged after this point may not be applied on every member yet.
    Set<String> keys = acknowledged.sessionKeys();
    cluster.awaitReplicatedStateConvergence();
    assertThat(cluster.runningMembers()).isEqualTo(cluster.members());
    for (TestClusterMember member : cluster.members()) {
      assertThat(acknowledged.findKeysMissingOnMember(member, "f1"))
          .as(
              "what was acknowledged and %s has not, of %d sessions",
              member.name(), acknowledged.sessionKeyCount())
          .doesNotContainAnyElementsOf(keys);
    }
    return leader;
  }
}
