package io.ssyncd.testkit;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Sends a steady stream of new clients of one farm to the Pounds of all members. Every Pound
 * creates sessions, and the followers' sessions are merged unless {@code http.adopt = never}. Not
 * thread-safe.
 */
public final class Clients {
  private static final int LONGER_THAN_ANY_TEST_SECONDS = 3600;

  private final Cluster cluster;
  private final String farm;
  private final int perSecond;
  private final Map<String, Integer> rounds = new HashMap<>();
  private final Set<String> visited = new HashSet<>();

  /**
   * Creates the traffic generator without starting it.
   *
   * @param perSecond new clients per second at each Pound
   */
  public Clients(Cluster cluster, String farm, int perSecond) {
    this.cluster = cluster;
    this.farm = farm;
    this.perSecond = perSecond;
  }

  /**
   * Starts traffic at every running Pound. The session keys start with the prefix that {@link #at}
   * returns.
   */
  public void come() {
    for (Member member : cluster.members()) {
      if (member.pound(farm).alive()) {
        visited.add(member.name());
        rounds.merge(member.name(), 1, Integer::sum);
        rate(member, perSecond, LONGER_THAN_ANY_TEST_SECONDS, at(member));
      }
    }
  }

  /** Returns the session key prefix of the traffic most recently started at the member's Pound. */
  public String at(Member member) {
    return member.name() + "-" + rounds.getOrDefault(member.name(), 0) + "-";
  }

  /** Stops the traffic at all members. */
  public void leave() {
    cluster.members().forEach(this::leave);
  }

  /** Stops the traffic at the member's Pound, if any. No further request refreshes its sessions. */
  public void leave(Member member) {
    if (visited.remove(member.name()) && member.pound(farm).alive()) {
      // A new rate command cancels the previous one, and a duration of zero ends it after one
      // request.
      rate(member, 10_000, 0, "last-of-" + at(member));
      member.pound(farm).command("wait");
    }
  }

  private void rate(Member member, int each, int seconds, String prefix) {
    member.pound(farm).command("rate " + each + " " + seconds + " " + prefix);
  }
}
