package io.ssyncd.testkit;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;

/** What the stand-in takes from others. */
@Tag("long")
class SimulatorWritesTest extends WritesContract {
  @Override
  PoundProcess start(Path directory) throws IOException {
    return PoundProcess.startSimulator(directory, Fixture.farm());
  }
}
