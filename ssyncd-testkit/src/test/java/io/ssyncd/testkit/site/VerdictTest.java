package io.ssyncd.testkit.site;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.site.FailoverComparison.Series;
import io.ssyncd.testkit.site.Verdict.HostState;
import io.ssyncd.testkit.site.Verdict.Loss;
import io.ssyncd.testkit.site.Verdict.Observation;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class VerdictTest {
  private static final HostState WORKING = new HostState(true, true, false);
  private static final HostState NO_DAEMON = new HostState(false, true, false);
  private static final HostState NO_PROXY = new HostState(true, false, false);
  private static final HostState CRASHED = new HostState(false, false, false);
  private static final HostState BOOTED = new HostState(false, true, true);
  private static final Observation QUIET = down(0);

  @Test
  void allowsNoWaitIfTheHolderSurvivesOrALeaderCanServe() {
    assertThat(allowance(Loss.NONE, NO_DAEMON, NO_DAEMON, NO_DAEMON)).isZero();
    assertThat(allowance(Loss.NONE, WORKING, CRASHED, CRASHED)).isZero();
    assertThat(allowance(Loss.HOLDER, WORKING, WORKING, CRASHED)).isZero();
    assertThat(allowance(Loss.HOLDER, WORKING, NO_PROXY, NO_DAEMON)).isZero();
  }

  @Test
  void allowsOnlyTheGuardsTwoRequestsIfARunningProxyHasNoDaemon() {
    assertThat(allowance(Loss.HOLDER, NO_DAEMON, NO_DAEMON, CRASHED)).isEqualTo(3_000);
    assertThat(allowance(Loss.HOLDER, NO_DAEMON, NO_PROXY, NO_PROXY)).isEqualTo(3_000);
    assertThat(allowance(Loss.HOLDER, WORKING, NO_DAEMON, CRASHED)).isEqualTo(3_000);
  }

  @Test
  void allowsALoneDaemonToWaitForAQuorum() {
    assertThat(allowance(Loss.HOLDER, WORKING, CRASHED, CRASHED)).isEqualTo(20_000);
  }

  @Test
  void allowsTheHoldOnlyOnAnUnfilledHolder() {
    assertThat(allowance(Loss.NONE, BOOTED, NO_DAEMON, NO_DAEMON)).isEqualTo(5_000);
    assertThat(allowance(Loss.HOLDER, BOOTED, BOOTED, CRASHED)).isEqualTo(8_000);
    assertThat(allowance(Loss.ALL_HOSTS, BOOTED, BOOTED, BOOTED)).isEqualTo(8_000);
    assertThat(allowance(Loss.NONE, NO_DAEMON, BOOTED, BOOTED)).isZero();
  }

  @Test
  void toleratesThreeSecondsOncePerRound() {
    assertThat(judge(step(down(1_000), down(9_000), 5_000))).isEmpty();
    assertThat(judge(step(down(1_000), down(9_001), 5_000)))
        .singleElement()
        .asString()
        .contains("3001 ms");
    assertThat(judge(step(QUIET, down(2_000), 0), step(QUIET, down(2_000), 0))).hasSize(1);
  }

  @Test
  void doesNotCarryAnUnusedAllowanceToAnotherStep() {
    assertThat(judge(step(down(2_000), QUIET, 13_000), step(QUIET, down(4_000), 0))).hasSize(1);
  }

  @Test
  void failsOnTwoHoldersForMoreThanASecond() {
    assertThat(judge(step(QUIET, new Observation(0, 0, 1_000, 0, 0, Set.of()), 0))).isEmpty();
    assertThat(judge(step(QUIET, new Observation(0, 0, 1_001, 0, 0, Set.of()), 0))).hasSize(1);
  }

  @Test
  void comparesMovedClientsOnlyWhileAllProxiesWereFilled() {
    assertThat(judge(step(moved(2), moved(2), 0))).isEmpty();
    assertThat(judge(step(moved(2), moved(3), 0))).hasSize(1);
    assertThat(judge(new Verdict.Step("boot", QUIET, moved(3), 0, false, Set.of()))).isEmpty();
  }

  @Test
  void alwaysFailsOnALostLateSession() {
    Observation lost = new Observation(0, 0, 0, 0, 1, Set.of());
    assertThat(judge(new Verdict.Step("return", lost, lost, 0, false, Set.of()))).hasSize(1);
  }

  @Test
  void failsIfABarredStandbyAcquiresTheVip() {
    Observation acquired = new Observation(0, 0, 0, 0, 0, Set.of(1));
    assertThat(judge(new Verdict.Step("stall", QUIET, acquired, 0, true, Set.of(2)))).isEmpty();
    assertThat(judge(new Verdict.Step("stall", QUIET, acquired, 0, true, Set.of(1)))).hasSize(1);
  }

  @Test
  void findsSlowerFailoversAndMoreMovedClients() {
    Series baseline = new Series(List.of(down(700), down(500), down(600)));
    assertThat(baseline.medianMs()).isEqualTo(600);
    assertThat(new Series(List.of(down(750))).isWorseThan(baseline)).isFalse();
    assertThat(new Series(List.of(down(751))).isWorseThan(baseline)).isTrue();
    assertThat(new Series(List.of(moved(1))).isWorseThan(baseline)).isTrue();
  }

  /** The first host has the VIP after the event. */
  private static long allowance(Loss loss, HostState... hosts) {
    return Verdict.allowanceMs(List.of(hosts), loss, Set.of(0));
  }

  private static Observation down(long ms) {
    return new Observation(ms, ms, 0, 0, 0, Set.of());
  }

  private static Observation moved(int clients) {
    return new Observation(0, 0, 0, clients, 0, Set.of());
  }

  private static Verdict.Step step(Observation plain, Observation ssyncd, long allowanceMs) {
    return new Verdict.Step("crash", plain, ssyncd, allowanceMs, true, Set.of());
  }

  private static List<String> judge(Verdict.Step... steps) {
    Verdict verdict = new Verdict();
    List.of(steps).forEach(verdict::add);
    return verdict.violations();
  }
}
