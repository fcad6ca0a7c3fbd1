package io.ssyncd.testkit;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Simulates a steady stream of new clients at every member's Pound, so that each Pound creates
 * sticky sessions for one farm. Sessions created on followers are replicated too. Not thread-safe.
 */
public final class SteadyClientTraffic {
  private static final int LONGER_THAN_ANY_TEST_SECONDS = 3600;

  private final DaemonCluster cluster;
  private final String farm;
  private final int perSecond;
  private final Map<String, Integer> rounds = new HashMap<>();
  private final Set<String> membersWithTraffic = new HashSet<>();

  /**
   * Creates the traffic generator without starting it.
   *
   * @param perSecond new clients per second at each Pound
   */
  public SteadyClientTraffic(DaemonCluster cluster, String farm, int perSecond) {
    this.cluster = cluster;
    this.farm = farm;
    this.perSecond = perSecond;
  }

  /**
   * Starts traffic at every running Pound. The session keys start with the prefix that {@link
   * #currentSessionKeyPrefix} returns.
   */
  public void start() {
    startAt(cluster.members());
  }

  /** Like {@link #start}, for some members. Traffic that is running gets a new prefix. */
  public void startAt(List<TestClusterMember> members) {
    for (TestClusterMember member : members) {
      if (member.pound(farm).isAlive()) {
        membersWithTraffic.add(member.name());
        rounds.merge(member.name(), 1, Integer::sum);
        setSimulatedRequestRate(
            member, perSecond, LONGER_THAN_ANY_TEST_SECONDS, currentSessionKeyPrefix(member));
      }
    }
  }

  /** Returns the session key prefix of the traffic most recently started at the member's Pound. */
  public String currentSessionKeyPrefix(TestClusterMember member) {
    return member.name() + "-" + rounds.getOrDefault(member.name(), 0) + "-";
  }

  public void stop() {
    cluster.members().forEach(this::stopTrafficTo);
  }

  /** Stops the traffic at the member's Pound, if any. No further request refreshes its sessions. */
  public void stopTrafficTo(TestClusterMember member) {
    if (membersWithTraffic.remove(member.name()) && member.pound(farm).isAlive()) {
      // A new "rate" command cancels the one that the Pound simulator is running. With a duration
      // of zero, the new command makes one last request and then ends the traffic.
      setSimulatedRequestRate(member, 10_000, 0, "last-of-" + currentSessionKeyPrefix(member));
      member.pound(farm).runSimulatorCommand("wait");
    }
  }

  private void setSimulatedRequestRate(
      TestClusterMember member, int requestsPerSecond, int seconds, String sessionKeyPrefix) {
    member
        .pound(farm)
        .runSimulatorCommand("rate " + requestsPerSecond + " " + seconds + " " + sessionKeyPrefix);
  }
}
