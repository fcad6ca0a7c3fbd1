package io.ssyncd.testkit.mishap.active;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.stream.Collectors;

/**
 * One fault of a round. Times are in milliseconds since the round's start.
 *
 * @param targets the balancers' roles at the start of the round, where 0 is the leader; for {@link
 *     Kind#SERVER_DEAD}, the index of the server
 * @param endMs equals the start for a reload
 */
record Fault(Kind kind, List<Integer> targets, int startMs, int endMs) {
  enum Kind {
    DAEMON_KILLED(1),
    TWO_DAEMONS_KILLED(2),
    ALL_DAEMONS_KILLED(3),
    DAEMON_HUNG(1),
    HAPROXY_KILLED(1),
    HAPROXY_RELOADED(1),
    ALL_HAPROXIES_RELOADED(3),
    /** The link goes down first, so the other members see no closed connection. */
    HOST_KILLED(1),
    /** Only packets between balancers are dropped. Clients still reach every balancer. */
    MEMBER_PARTITIONED(1),
    ALL_PARTITIONED(3),
    SERVER_DEAD(1);

    private final int targetCount;

    Kind(int targetCount) {
      this.targetCount = targetCount;
    }

    boolean killsDaemon() {
      return this == DAEMON_KILLED
          || this == TWO_DAEMONS_KILLED
          || this == ALL_DAEMONS_KILLED
          || this == HOST_KILLED;
    }

    boolean killsHaproxy() {
      return this == HAPROXY_KILLED || this == HOST_KILLED;
    }

    boolean reloads() {
      return this == HAPROXY_RELOADED || this == ALL_HAPROXIES_RELOADED;
    }

    boolean partitions() {
      return this == MEMBER_PARTITIONED || this == ALL_PARTITIONED;
    }
  }

  /** All lasting faults start before this time and end after it, so they overlap. */
  private static final int OVERLAP_MS = 1000;

  /** Returns one to three faults of different kinds. The arguments determine the result. */
  static List<Fault> ofRound(long seed, int round) {
    // Random's first results are similar for similar seeds, so the seed is mixed first.
    Random random = new Random(new SplittableRandom((seed << 32) + round).nextLong());
    List<Kind> kinds = new ArrayList<>(List.of(Kind.values()));
    Collections.shuffle(kinds, random);
    // A long round outlasts HAProxy's hold of 5 s, and lets retries back off.
    int lastMs = random.nextInt(6) == 0 ? 7000 + random.nextInt(2000) : 2500 + random.nextInt(1500);
    List<Fault> faults = new ArrayList<>();
    for (Kind kind : kinds.subList(0, 1 + random.nextInt(3))) {
      List<Integer> roles = new ArrayList<>(List.of(0, 1, 2));
      Collections.shuffle(roles, random);
      int startMs = random.nextInt(kind.reloads() ? lastMs : OVERLAP_MS);
      int endMs = kind.reloads() ? startMs : lastMs - random.nextInt(lastMs / 2);
      faults.add(
          new Fault(
              kind, roles.stream().limit(kind.targetCount).sorted().toList(), startMs, endMs));
    }
    return faults;
  }

  boolean isActiveAt(int ms) {
    return ms == startMs || (ms > startMs && ms < endMs);
  }

  @Override
  public String toString() {
    String where =
        targets.stream()
            .map(
                i ->
                    kind == Kind.SERVER_DEAD ? "web" + (i + 1) : i == 0 ? "leader" : "follower" + i)
            .collect(Collectors.joining(",", "@", ""));
    return "%s%s[%s ms]"
        .formatted(
            kind.name().toLowerCase(Locale.ROOT).replace('_', '-'),
            targets.size() == ActiveTestbed.BALANCERS ? "" : where,
            startMs == endMs ? startMs : startMs + "-" + endMs);
  }
}
