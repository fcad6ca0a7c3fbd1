package io.ssyncd.node.readiness;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Readiness;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class MemberReadinessRankingTest {
  static final Readiness DEAD = Readiness.unavailable("dead");
  static final Readiness DEAF = Readiness.notReplicating("deaf");
  static final Readiness REFUSING = Readiness.notReady("refusing");
  static final Readiness FILLING = Readiness.catchingUp("filling", 25_000, Duration.ofSeconds(5));
  static final List<Readiness> ALL =
      List.of(Readiness.READY, FILLING, REFUSING, DEAF, DEAD, DEAD.markedAsIntentional());
  static final MemberReadiness GOOD = member(Readiness.READY, Readiness.READY);

  static MemberReadiness member(Readiness farm, Readiness maps) {
    return MemberReadiness.of(Map.of("http f1", farm, "nft", maps));
  }

  @Test
  void readinessRankingIsAsymmetricAndTransitive() {
    List<MemberReadiness> members = new ArrayList<>();
    ALL.forEach(farm -> ALL.forEach(maps -> members.add(member(farm, maps))));
    for (MemberReadiness a : members) {
      for (MemberReadiness b : members) {
        if (MemberReadinessRanking.isBetter(a, b)) {
          assertThat(MemberReadinessRanking.isBetter(b, a)).as("%s and %s", a, b).isFalse();
          assertThat(MemberReadinessRanking.SUCCESSOR_ORDER.compare(a, b))
              .as("%s and %s", a, b)
              .isPositive();
          assertThat(MemberReadinessRanking.isSuccessorWorseThanLeader(a, b))
              .as("%s and %s", a, b)
              .isFalse();
          assertThat(members)
              .filteredOn(c -> MemberReadinessRanking.isBetter(b, c))
              .allMatch(c -> MemberReadinessRanking.isBetter(a, c));
        }
      }
    }
  }

  @Test
  void ranksOutageWorstThenSessionLossThenBacklog() {
    assertThat(
            MemberReadinessRanking.isBetter(member(DEAF, REFUSING), member(Readiness.READY, DEAD)))
        .isTrue();
    assertThat(
            MemberReadinessRanking.isBetter(
                member(FILLING, FILLING), member(Readiness.READY, DEAF)))
        .isTrue();
    assertThat(MemberReadinessRanking.isBetter(GOOD, member(FILLING, Readiness.READY))).isTrue();
    assertThat(
            MemberReadinessRanking.hasFewerSevereProblems(GOOD, member(FILLING, Readiness.READY)))
        .isFalse();
    assertThat(MemberReadinessRanking.hasFewerOutages(GOOD, member(DEAF, Readiness.READY)))
        .isFalse();
  }

  @Test
  void neitherMemberRanksHigherIfEachHasADifferentOutage() {
    MemberReadiness noFarm = member(DEAD, Readiness.READY);
    MemberReadiness noMaps = member(Readiness.READY, DEAD);

    assertThat(MemberReadinessRanking.isBetter(noFarm, noMaps)).isFalse();
    assertThat(MemberReadinessRanking.isBetter(noMaps, noFarm)).isFalse();
    assertThat(MemberReadinessRanking.isSuccessorWorseThanLeader(noFarm, noMaps)).isTrue();
  }

  @Test
  void oneFailedFarmIsLessSevereThanInabilityToHoldVip() {
    MemberReadiness noFarm = member(DEAD, Readiness.READY);
    MemberReadiness noVip = GOOD.with(MemberReadiness.VIP, DEAD);

    assertThat(MemberReadinessRanking.hasFewerOutages(noFarm, noVip)).isTrue();
    assertThat(MemberReadinessRanking.isSuccessorWorseThanLeader(noFarm, noVip)).isFalse();
    assertThat(MemberReadinessRanking.SUCCESSOR_ORDER.compare(noFarm, noVip)).isPositive();
  }

  @Test
  void missingSessionEventsAndRejectedSessionsRankEqually() {
    MemberReadiness deaf = member(DEAF, Readiness.READY);
    MemberReadiness refusing = member(REFUSING, Readiness.READY);

    assertThat(MemberReadinessRanking.isBetter(deaf, refusing)).isFalse();
    assertThat(MemberReadinessRanking.isBetter(refusing, deaf)).isFalse();
  }

  @Test
  void intentionalOrClusterWideProblemDoesNotDisqualifySuccessor() {
    MemberReadiness planned = member(DEAD.markedAsIntentional(), FILLING.markedAsIntentional());

    assertThat(MemberReadinessRanking.isBetter(GOOD, planned)).isFalse();
    assertThat(MemberReadinessRanking.isSuccessorWorseThanLeader(planned, GOOD)).isFalse();
    assertThat(MemberReadinessRanking.SUCCESSOR_ORDER.compare(GOOD, planned)).isPositive();
    assertThat(MemberReadinessRanking.isBetter(GOOD, GOOD.with(MemberReadiness.CLUSTER, DEAD)))
        .isFalse();
  }
}
