package io.ssyncd.testkit;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;

/** Runs the session event conformance tests against the Pound simulator. */
@Tag("pound")
class SimulatorSessionEventsTest extends SessionEventsContract {
  @Override
  PoundProcess start(Path directory) throws IOException {
    return PoundProcess.startSimulator(directory, Fixture.farm());
  }
}
