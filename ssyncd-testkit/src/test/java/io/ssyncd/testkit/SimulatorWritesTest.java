package io.ssyncd.testkit;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;

/** Runs the WRITE frame conformance tests against the Pound simulator. */
@Tag("pound")
class SimulatorWritesTest extends WritesContract {
  @Override
  PoundProcess start(Path directory) throws IOException {
    return PoundProcess.startSimulator(directory, Fixture.farm());
  }
}
