package io.ssyncd.testkit;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the crash conformance tests against the Pound simulator. */
@Tag("pound")
class SimulatorCrashesTest extends CrashesContract {
  @Override
  PoundProcess start(Path directory) throws IOException {
    return PoundProcess.startSimulator(directory, Fixture.farm());
  }

  /**
   * The real Pound reads past the end of these bytes and overruns its receive buffer. Whether it
   * then crashes depends on how it was compiled, so only the simulator is held to a result.
   */
  @Test
  void crashesOnFrameWhoseFieldsAreLongerThanTheFrame() throws IOException {
    byte[] frame = new byte[64];
    Arrays.fill(frame, (byte) 0xff);

    assertCrashesPound(frame);
  }
}
