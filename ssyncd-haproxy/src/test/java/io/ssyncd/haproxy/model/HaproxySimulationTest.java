package io.ssyncd.haproxy.model;

import io.ssyncd.node.simulation.Histories;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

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
  void oneSeedGivesOneTrace() {
    Histories.assertSeedRepeatsItsTrace(() -> new HaproxyProxies(/* activeActive= */ true));
  }
}
