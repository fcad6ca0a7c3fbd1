package io.ssyncd.testkit;

import static io.ssyncd.testkit.PoundProcess.encodeSessionKeyAsLatin1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.Main;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("pound")
class SimulatorProcessTest {
  @Test
  void simulatedCrashExitsLikeASegmentationFault(@TempDir Path directory) throws IOException {
    try (PoundSimulatorProcess pound = PoundProcess.startSimulator(directory, Fixture.farm());
        PoundSessionSocketClient client = PoundSessionSocketClient.connect(pound.sessionSocket())) {
      client.send(ProtocolCaptures.readCapture("35"));

      Awaitility.await().until(() -> !pound.isAlive());
      assertThat(pound.exitStatus()).isEqualTo(Main.CRASH_EXIT_STATUS);
      assertThat(pound.readLog()).containsPattern("dead: .*WRITE.* service 9");
      assertThatThrownBy(pound::sessionCount).isInstanceOf(IllegalStateException.class);
    }
  }

  @Test
  void simulatorFailsToStartIfFarmNameExceeds26Bytes(@TempDir Path directory) throws Exception {
    Farm farm = Fixture.farm();
    assertThatThrownBy(
            () ->
                PoundProcess.startSimulator(
                    directory, new Farm("f".repeat(27), farm.listeners(), farm.globalServices())))
        .hasMessageContaining("farm name of 27");
    PoundProcess.startSimulator(directory, new Farm("f".repeat(26), farm.listeners())).close();
  }

  @Test
  void simulatorExecutesValidCommandsAndRejectsInvalidOnes(@TempDir Path directory)
      throws IOException {
    try (PoundSimulatorProcess pound =
        PoundSimulatorProcess.start(directory, Fixture.farm(), "--clock", "1900000000")) {
      pound.addSession(0, 3, encodeSessionKeyAsLatin1("a"), 1);
      pound.sendClientRequest(1, 1, encodeSessionKeyAsLatin1("b"));
      assertThat(pound.sessionCount()).isEqualTo(2);
      assertThat(pound.runCommandAndReadAllLines("dump"))
          .contains("0 3 1 61 127.0.0.1 1900000000")
          .hasSize(3);
      String digest = pound.sessionDigest();
      pound.runCommand("clock +1");
      assertThat(pound.runCommand("touch 0/3 a")).isEmpty();
      assertThat(pound.sessionDigest()).isNotEqualTo(digest);
      assertThatThrownBy(() -> pound.runCommand("touch 0/3 x")).hasMessageContaining("no such");
      assertThatThrownBy(() -> pound.runCommand("add 0/9 x 0")).hasMessageContaining("no service");
      assertThatThrownBy(() -> pound.runCommand("add 0/3 x 7")).hasMessageContaining("no backend");
      assertThatThrownBy(() -> pound.runCommand("add 0/3")).hasMessageContaining("too few");
      assertThatThrownBy(() -> pound.runCommand("nonsense")).hasMessageContaining("unknown");
      assertThat(pound.runCommand("killbackend 0 3 1")).isEqualTo("1");
      pound.runCommand("rate 1000 1 r");
      assertThat(pound.runCommand("wait")).isEqualTo("1000");
      assertThat(pound.sessionCount()).isEqualTo(1001);
      assertThat(pound.readStatistic("deaf")).isEqualTo("false");
      pound.runCommand("restart-worker");
      assertThat(pound.sessionCount()).isZero();
    }
  }

  @Test
  void stalledSimulatorAcceptsNoConnectionUntilResumed(@TempDir Path directory) throws IOException {
    try (PoundSimulatorProcess pound = PoundProcess.startSimulator(directory, Fixture.farm())) {
      pound.runCommand("stall");
      try (PoundSessionSocketClient client =
          PoundSessionSocketClient.connect(pound.sessionSocket())) {
        client.send(ProtocolCaptures.readCapture("32"));
        assertThat(pound.readStatistic("connections")).isEqualTo("0");
        pound.runCommand("resume");
        Awaitility.await().until(() -> pound.sessionCount() == 1);
      }
    }
  }

  @Test
  void largeSessionDumpIsComplete(@TempDir Path directory) throws IOException {
    try (PoundSimulatorProcess pound = PoundProcess.startSimulator(directory, Fixture.farm());
        PoundSessionSocketClient client = PoundSessionSocketClient.connect(pound.sessionSocket())) {
      pound.generateTraffic(100_000, "many-");

      assertThat(
              client.requestDump(
                  Fixture.FARM, 100_000, Duration.ofSeconds(60), Duration.ofMillis(200)))
          .hasSize(100_000);
      assertThat(pound.readStatistic("sent")).isEqualTo("100000");
    }
  }
}
