package io.ssyncd.testkit;

import java.io.IOException;
import java.nio.file.Path;

/**
 * Runs the session expiry conformance tests against the Pound simulator, triggering each sweep
 * explicitly.
 */
class SimulatorExpiryTest extends ExpiryContract {
  @Override
  PoundProcess start(Path directory) throws IOException {
    return PoundProcess.startSimulator(directory, Fixture.farmWithShortTtl());
  }

  @Override
  void sweep() throws IOException {
    ((PoundSimulatorProcess) pound).expireSessions();
  }
}
