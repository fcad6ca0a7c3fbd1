package io.ssyncd.haproxy.model;

import io.ssyncd.node.simulation.Histories;
import io.ssyncd.node.simulation.ProxyKind;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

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
}
