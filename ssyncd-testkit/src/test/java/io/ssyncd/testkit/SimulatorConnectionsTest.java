package io.ssyncd.testkit;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;

/** Who hears what from the stand-in. */
@Tag("long")
class SimulatorConnectionsTest extends ConnectionsContract {
  @Override
  PoundProcess start(Path directory) throws IOException {
    return PoundProcess.startSimulator(directory, Fixture.farm());
  }
}
