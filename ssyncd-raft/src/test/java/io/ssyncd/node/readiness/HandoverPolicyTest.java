package io.ssyncd.node.readiness;

import static io.ssyncd.node.Readiness.READY;
import static io.ssyncd.node.readiness.MemberReadinessRankingTest.ALL;
import static io.ssyncd.node.readiness.MemberReadinessRankingTest.DEAD;
import static io.ssyncd.node.readiness.MemberReadinessRankingTest.DEAF;
import static io.ssyncd.node.readiness.MemberReadinessRankingTest.FILLING;
import static io.ssyncd.node.readiness.MemberReadinessRankingTest.GOOD;
import static io.ssyncd.node.readiness.MemberReadinessRankingTest.member;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Readiness;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class HandoverPolicyTest {
  private static final long SECOND = 1_000_000_000L;

  private static HandoverPolicy policy(boolean clientsFollow) {
    return new HandoverPolicy(Duration.ofSeconds(1), Duration.ofSeconds(5), clientsFollow, 0);
  }

  private static HandoverPolicy leaderWith(MemberReadiness own, boolean clientsFollow) {
    HandoverPolicy policy = policy(clientsFollow);
    policy.recordOwnReadinessAndRole(own, true, 0);
    policy.recordOwnReadinessAndRole(own, true, SECOND);
    return policy;
  }

  @Test
  void unreadyLeaderHandsOverEvenWhileItIsCatchingUp() {
    HandoverPolicy policy = policy(true);
    policy.recordOwnReadinessAndRole(member(FILLING, READY), true, 0);
    assertThat(policy.wouldHandOverIfProblemsPersist(GOOD)).isTrue();
    assertThat(policy.shouldHandOverNowTo(GOOD)).isFalse();

    Readiness smaller = Readiness.catchingUp("filling", 20_000, Duration.ofSeconds(4));
    policy.recordOwnReadinessAndRole(member(smaller, READY), true, SECOND);
    assertThat(policy.shouldHandOverNowTo(GOOD)).isTrue();
  }

  @Test
  void leaderHandsOverImmediatelyIfAlreadyUnhealthyWhenElected() {
    HandoverPolicy policy = policy(true);
    policy.recordOwnReadinessAndRole(member(READY, DEAD), false, 0);
    policy.recordOwnReadinessAndRole(member(FILLING, DEAD), true, 10 * SECOND);

    assertThat(policy.shouldHandOverNowTo(GOOD)).isTrue();
  }

  @Test
  void leaderDoesNotHandOverIfItHasRestoredAlmostAllSessions() {
    Readiness almost = Readiness.catchingUp("filling", 100, Duration.ofMillis(20));

    assertThat(leaderWith(member(almost, READY), true).shouldHandOverNowTo(GOOD)).isFalse();
  }

  @Test
  void backlogDoesNotJustifyHandoverToUnsyncedStandby() {
    MemberReadiness onPromotion = member(FILLING.markedAsIntentional(), READY);

    assertThat(leaderWith(member(FILLING, READY), true).shouldHandOverNowTo(onPromotion)).isFalse();
    assertThat(leaderWith(member(DEAD, READY), true).shouldHandOverNowTo(onPromotion)).isTrue();
  }

  @Test
  void withoutTrackFileLeaderHandsOverIfPoundIsSilentButNotIfItIsDown() {
    assertThat(leaderWith(member(DEAD, READY), false).shouldHandOverNowTo(GOOD)).isFalse();
    assertThat(leaderWith(member(DEAF, READY), false).shouldHandOverNowTo(GOOD)).isTrue();
  }

  @Test
  void stopsHandingOverIfEveryNewLeaderBecomesUnhealthy() {
    MemberReadiness leading = member(READY, DEAD);
    Simulation cluster =
        new Simulation(List.of(GOOD, GOOD, GOOD), List.of(leading, leading, leading));

    assertThat(cluster.run(3600)).isBetween(1, 3 * HandoverPolicy.MAX_FUTILE_HANDOVERS);
    assertThat(cluster.run(3600)).isZero();
  }

  /**
   * Each simulated member has a random readiness as a follower. In half of the rounds, it has a
   * different readiness as the leader.
   */
  @Test
  void handoversEventuallyStopWhenMembersHaveRandomReadiness() {
    long seed = Long.getLong("ssyncd.seed", 32);
    System.out.println("seed " + seed);
    Random random = new Random(seed);
    for (int round = 0; round < Integer.getInteger("ssyncd.rounds", 60); round++) {
      boolean dependsOnRole = random.nextBoolean();
      List<MemberReadiness> following = new ArrayList<>();
      List<MemberReadiness> leading = new ArrayList<>();
      for (int size = 2 + random.nextInt(4); following.size() < size; ) {
        MemberReadiness follower = random(random);
        following.add(follower);
        leading.add(dependsOnRole ? random(random) : follower);
      }
      Simulation cluster = new Simulation(following, leading);
      cluster.run(1800);

      String description = "seed " + seed + ": " + following + ", as leaders " + leading;
      assertThat(cluster.run(600)).as(description).isZero();
      if (!dependsOnRole) {
        MemberReadiness leader = leading.get(cluster.leader);
        assertThat(following)
            .as(description)
            .filteredOn(
                other -> other.subjects().values().stream().noneMatch(Readiness::deliberate))
            .noneMatch(other -> MemberReadinessRanking.isBetter(other, leader));
      }
    }
  }

  private static MemberReadiness random(Random random) {
    return member(ALL.get(random.nextInt(ALL.size())), ALL.get(random.nextInt(ALL.size())));
  }

  /** Simulates a cluster whose members apply the handover policy once per second. */
  private static final class Simulation {
    private final List<MemberReadiness> following;
    private final List<MemberReadiness> leading;
    private final List<HandoverPolicy> policies = new ArrayList<>();
    private final long[] notBefore;
    private int leader;
    private int previousLeader;
    private long handoverNanos;
    private long now;

    Simulation(List<MemberReadiness> following, List<MemberReadiness> leading) {
      this.following = following;
      this.leading = leading;
      this.notBefore = new long[following.size()];
      following.forEach(unused -> policies.add(policy(true)));
    }

    /** Returns whether the member gave up leadership less than two seconds ago. */
    private boolean ledRecently(int member) {
      return member == previousLeader && now - handoverNanos < 2 * SECOND;
    }

    /** Advances the simulation by the given time and returns the number of handovers. */
    int run(int seconds) {
      int handovers = 0;
      for (long end = now + seconds * SECOND; now < end; now += SECOND) {
        for (int i = 0; i < policies.size(); i++) {
          policies
              .get(i)
              .recordOwnReadinessAndRole(
                  (i == leader ? leading : following).get(i), i == leader, now);
        }
        HandoverPolicy policy = policies.get(leader);
        int successor =
            IntStream.range(0, policies.size())
                .filter(
                    i ->
                        i != leader
                            && !ledRecently(i)
                            && policy.shouldHandOverNowTo(following.get(i)))
                .boxed()
                .max(
                    (a, b) ->
                        MemberReadinessRanking.SUCCESSOR_ORDER.compare(
                            following.get(a), following.get(b)))
                .orElse(leader);
        if (successor != leader && now >= notBefore[leader]) {
          notBefore[leader] = now + policy.startHandoverBackoff().toNanos();
          previousLeader = leader;
          handoverNanos = now;
          leader = successor;
          handovers++;
        }
      }
      return handovers;
    }
  }
}
