package io.ssyncd.sink.pound;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.testkit.PoundProcess;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;

@Tag("pound")
class SimulatedPoundTest extends PoundContract {
  /** Backends with equal addresses would have the same stable ID. */
  @Override
  int backendPort(int backend) {
    return 8001 + backend;
  }

  @Override
  PoundProcess start(Path where, Farm farm) throws IOException {
    return PoundProcess.startSimulator(where, farm);
  }
}
