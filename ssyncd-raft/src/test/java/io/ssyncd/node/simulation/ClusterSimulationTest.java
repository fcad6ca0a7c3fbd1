package io.ssyncd.node.simulation;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Runs whole clusters with {@link PlainProxies}. {@link Oracle} lists the checks. */
class ClusterSimulationTest {
  @Test
  // -Dssyncd.rounds can make the run long. The simulator itself detects a deadlock.
  @Timeout(value = 1, unit = TimeUnit.DAYS)
  void randomHistoriesKeepTheGuarantees() {
    Histories.assertAllPass(PlainProxies::new, 10);
  }

  @Test
  void oneSeedGivesOneTrace() {
    Histories.assertSeedRepeatsItsTrace(PlainProxies::new);
  }
}
