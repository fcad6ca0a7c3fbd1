package io.ssyncd.node.members;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.clock.StickTableClockFile;
import io.ssyncd.node.runtime.Simulator;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/**
 * The part of {@code WireSamples} that covers the file {@code stick-clock}. A real daemon's file is
 * valid only until its host reboots, so a simulated host writes the sample. It must not change.
 */
final class ClockFileSamples {
  private ClockFileSamples() {}

  /** Returns the file in hexadecimal, and checks that the host's next daemon can read it. */
  static Map<String, String> encodings() throws IOException {
    Path directory = Files.createTempDirectory("clock");
    Path file = directory.resolve("stick-clock");
    try (Simulator simulator = new Simulator(1)) {
      new StickTableClockFile(simulator.newProcess("first"), directory).write(300);
      assertThat(new StickTableClockFile(simulator.newProcess("next"), directory).read())
          .hasValue(300);
      return Map.of("stick-clock", Bytes.of(Files.readAllBytes(file)).hex());
    } finally {
      Files.deleteIfExists(file);
      Files.delete(directory);
    }
  }
}
