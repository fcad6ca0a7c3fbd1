package io.ssyncd.haproxy.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.simulation.Exemption;
import io.ssyncd.node.simulation.Histories;
import io.ssyncd.node.simulation.History;
import io.ssyncd.node.simulation.ProxyKind;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Runs whole clusters with the real HAProxy endpoints and {@link HaproxyProxies}. {@link Histories}
 * describes the options.
 */
// -Dssyncd.rounds can make the run long. The simulator itself detects a deadlock.
@Timeout(value = 1, unit = TimeUnit.DAYS)
class HaproxySimulationTest {
  private static final int ROUNDS = 2;

  @Test
  void activeStandbyHistoriesKeepTheGuarantees() {
    Histories.assertAllPass(() -> new HaproxyProxies(/* activeActive= */ false), ROUNDS);
  }

  @Test
  void activeActiveHistoriesKeepTheGuarantees() {
    Histories.assertAllPass(() -> new HaproxyProxies(/* activeActive= */ true), ROUNDS);
  }

  @Test
  @Tag("haproxy")
  void oneSeedGivesOneTraceInEveryJvm(@TempDir Path directory) throws Exception {
    Histories.assertAnotherJvmRepeatsTheTraces(alternatingModes(), getClass(), directory);
  }

  public static void main(String[] arguments) throws IOException {
    Histories.writeTraces(alternatingModes(), Path.of(arguments[0]));
  }

  private static Supplier<ProxyKind> alternatingModes() {
    AtomicInteger round = new AtomicInteger();
    return () -> new HaproxyProxies(/* activeActive= */ round.getAndIncrement() % 2 == 0);
  }

  @Tag("haproxy")
  @ParameterizedTest
  @CsvSource({"false, 1", "false, -1", "true, 1", "true, -1"})
  void entriesSurviveAStepOfAllClocksAndALaterRestart(boolean activeActive, int hours) {
    History.Result result =
        History.runWithLateNtp(
            Long.getLong("ssyncd.seed", 1),
            new HaproxyProxies(activeActive),
            Duration.ofHours(hours));

    assertThat(result.failure()).isNull();
    assertThat(result.exemptions()).doesNotContainKey(Exemption.NO_CORRECT_CLOCK_SURVIVED);
  }

  /** In this history, a new leader's older ban and a forwarded later use share a batch. */
  @Test
  @Tag("haproxy")
  void balancersAgreeOnABanAfterAPartition() {
    History.Result result =
        History.run(19, new HaproxyProxies(/* activeActive= */ false), /* withTrace= */ false);
    assertThat(result.failure()).isNull();
  }

  /** In this history, a ban is forwarded after its client has used the rebooted VIP holder. */
  @Test
  @Tag("haproxy")
  void forwardedBanReachesAnEntryFromBeforeTheDaemonsStart() {
    History.Result result =
        History.run(719, new HaproxyProxies(/* activeActive= */ false), /* withTrace= */ false);
    assertThat(result.failure()).isNull();
  }

  /** In this history, a host whose clock is a minute ahead serves alone after a power cut. */
  @Test
  @Tag("haproxy")
  void banThatIsLiftedWithoutAQuorumStaysLiftedWhenTheTimeIsCorrected() {
    History.Result result =
        History.run(42, new HaproxyProxies(/* activeActive= */ false), /* withTrace= */ false);
    assertThat(result.failure()).isNull();
  }

  /** In this history, a host whose clock is an hour ahead serves alone after a power cut. */
  @Test
  @Tag("haproxy")
  void banThatLookedExpiredIsRestoredWhenTheTimeIsCorrected() {
    History.Result result =
        History.run(254, new HaproxyProxies(/* activeActive= */ false), /* withTrace= */ false);
    assertThat(result.failure()).isNull();
  }

  /** In this history, a balancer that has served alone is promoted before it has caught up. */
  @Test
  @Tag("haproxy")
  void earlyPromotionLeavesNoConflictUnresolved() {
    History.Result result =
        History.run(
            800000645, new HaproxyProxies(/* activeActive= */ true), /* withTrace= */ false);
    assertThat(result.failure()).isNull();
  }

  /**
   * In these histories, a response that a restarted HAProxy has routed crosses the entry's restore.
   */
  @ParameterizedTest
  @Tag("haproxy")
  @CsvSource({"239", "277"})
  void aRequestFromBeforeTheRestoreMovesNoClient(long seed) {
    History.Result result =
        History.run(seed, new HaproxyProxies(/* activeActive= */ false), /* withTrace= */ false);
    assertThat(result.failure()).isNull();
  }

  /** In this history, a resumed daemon writes an entry, and deletes it in the same millisecond. */
  @Test
  @Tag("haproxy")
  void aDeletionDoesNotOvertakeAWrite() {
    History.Result result =
        History.run(222, new HaproxyProxies(/* activeActive= */ true), /* withTrace= */ false);
    assertThat(result.failure()).isNull();
  }

  /**
   * In these histories, a returning daemon's first write follows a {@code clear table}, a late use
   * arrives while the daemon looks for cleared entries, or the daemon finds a use from before the
   * deletion.
   */
  @ParameterizedTest
  @Tag("haproxy")
  @CsvSource({"111, false", "166, true", "198, true", "889, false"})
  void clearTableSurvivesADaemonsStart(long seed, boolean activeActive) {
    History.Result result =
        History.run(seed, new HaproxyProxies(activeActive), /* withTrace= */ false);
    assertThat(result.failure()).isNull();
  }

  /** In this history, a ban gets a version in the future, and is then cleared on all balancers. */
  @Test
  @Tag("haproxy")
  void banWithAVersionFromAWrongClockCanBeCleared() {
    History.Result result =
        History.run(3, new HaproxyProxies(/* activeActive= */ true), /* withTrace= */ false);
    assertThat(result.failure()).isNull();
  }

  /** In this history, a follower proposes a new client shortly after the clocks have stepped. */
  @Test
  @Tag("haproxy")
  void proposalAfterAClockStepDoesNotExpireAtOnce() {
    History.Result result =
        History.runWithLateNtp(
            79, new HaproxyProxies(/* activeActive= */ true), Duration.ofHours(1));

    assertThat(result.failure()).isNull();
  }
}
