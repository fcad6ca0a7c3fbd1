package io.ssyncd.node.simulation;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs whole clusters with {@link PlainProxies}. {@link Oracle} lists the checks. */
class ClusterSimulationTest {
  @Test
  // -Dssyncd.rounds can make the run long. The simulator itself detects a deadlock.
  @Timeout(value = 1, unit = TimeUnit.DAYS)
  void randomHistoriesKeepTheGuarantees() {
    Histories.assertAllPass(PlainProxies::new, 96);
  }

  @Test
  void oneSeedGivesOneTrace() {
    Histories.assertSeedRepeatsItsTrace(PlainProxies::new);
  }

  @Test
  @Tag("node")
  void oneSeedGivesOneTraceInEveryJvm(@TempDir Path directory) throws Exception {
    Histories.assertAnotherJvmRepeatsTheTraces(PlainProxies::new, getClass(), directory);
  }

  public static void main(String[] arguments) throws IOException {
    Histories.writeTraces(PlainProxies::new, Path.of(arguments[0]));
  }
}
