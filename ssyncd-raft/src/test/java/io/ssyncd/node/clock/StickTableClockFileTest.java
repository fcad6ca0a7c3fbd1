package io.ssyncd.node.clock;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.SimulatedRuntime;
import io.ssyncd.node.runtime.Simulator;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StickTableClockFileTest {
  @TempDir Path directory;

  @Test
  void survivesAStepOfTheWallClockButNoBoot() {
    try (Simulator simulator = new Simulator(1)) {
      new StickTableClockFile(simulator.newProcess("first"), directory).write(300);
      simulator.runFor(Duration.ofMinutes(1));
      SimulatedRuntime next = simulator.newProcess("next");
      next.stepClock(Duration.ofSeconds(-5));
      StickTableClockFile file = new StickTableClockFile(next, directory);

      assertThat(file.read()).hasValue(5300);
      next.setBootId(2);
      assertThat(file.read()).isEmpty();
    }
  }

  @Test
  void ignoresAMissingDamagedOrEmptyFile() throws IOException {
    StickTableClockFile file = new StickTableClockFile(MemberRuntime.system(), directory);
    assertThat(file.read()).isEmpty();
    file.write(0);
    assertThat(file.read()).isPresent();

    Path path = directory.resolve("stick-clock");
    byte[] content = Files.readAllBytes(path);
    content[4] ^= 1;
    Files.write(path, content);
    assertThat(file.read()).isEmpty();
    Files.write(path, new byte[0]);
    assertThat(file.read()).isEmpty();
  }
}
