package io.ssyncd.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.pound.standin.AdjustableClock;
import io.ssyncd.pound.standin.PoundSimulator;
import io.ssyncd.pound.standin.SimulatedSession;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks that the Pound simulator sends exactly the captured bytes when its clock is set to the
 * time of the capture.
 */
@Tag("pound")
@Tag("short")
class SimulatorCapturedBytesTest {
  private static final Duration SOON = Duration.ofSeconds(10);

  private final AdjustableClock clock = new AdjustableClock();
  private PoundSimulator pound;
  private PoundSessionSocketClient client;

  @BeforeEach
  void start(@TempDir Path directory) throws IOException {
    pound =
        PoundSimulator.start(
            Fixture.farm(),
            directory,
            PoundSimulator.SimulatorOptions.DEFAULT
                .withClock(clock)
                .withSweepInterval(Duration.ZERO));
    client = PoundSessionSocketClient.connect(pound.socket());
    client.send(ProtocolCaptures.readCapture("01"));
    Awaitility.await().until(() -> pound.stats().dumps() == 1);
  }

  @AfterEach
  void stop() throws IOException {
    client.close();
    pound.close();
  }

  @ParameterizedTest
  @ValueSource(strings = {"10", "13", "14", "15", "16", "17", "18", "22", "23", "25", "36"})
  void addEventsMatchCapturedBytes(String capture) throws IOException {
    for (PoundSyncFrame frame : PoundSyncFrame.parse(ProtocolCaptures.readCapture(capture))) {
      clock.set(frame.lastAccess());
      // Only a WRITE frame can create a key longer than 127 bytes. Capture 36 is the dump of such a
      // key.
      if (frame.key().length > 127) {
        client.send(
            frame
                .withAction(PoundSyncFrame.WRITE)
                .withKey(
                    (frame.keyText() + "\0").getBytes(java.nio.charset.StandardCharsets.ISO_8859_1))
                .encode());
        client.send(ProtocolCaptures.readCapture("31"));
      } else {
        pound.addSession(frame.listener(), frame.service(), frame.key(), frame.backend());
      }
    }

    assertExactly(ProtocolCaptures.readCapture(capture));
  }

  @ParameterizedTest
  @ValueSource(strings = {"11", "12"})
  void refreshEventsMatchCapturedBytes(String capture) throws IOException {
    List<PoundSyncFrame> frames = PoundSyncFrame.parse(ProtocolCaptures.readCapture(capture));
    PoundSyncFrame first = frames.get(0);
    clock.set(first.lastAccess() - 1);
    pound.addSession(first.listener(), first.service(), first.key(), first.backend());
    expectFrames(1);

    for (PoundSyncFrame frame : frames) {
      clock.set(frame.lastAccess());
      pound.routeClientRequestToBackend(frame.listener(), frame.service(), frame.key());
      pound.routeClientRequestToBackend(frame.listener(), frame.service(), frame.key());
    }

    assertExactly(ProtocolCaptures.readCapture(capture));
  }

  @ParameterizedTest
  @ValueSource(strings = {"20", "26", "28"})
  void deleteEventsMatchCapturedBytes(String capture) throws IOException {
    List<PoundSyncFrame> frames = PoundSyncFrame.parse(ProtocolCaptures.readCapture(capture));
    for (PoundSyncFrame frame : frames) {
      pound.addSession(frame.listener(), frame.service(), frame.key(), frame.backend());
    }
    expectFrames(frames.size());

    PoundSyncFrame first = frames.get(0);
    switch (capture) {
      case "20" -> pound.deleteSession(first.listener(), first.service(), first.key());
      case "26" ->
          pound.deleteSessionsOfBackend(first.listener(), first.service(), first.backend());
      default -> {
        clock.advance(Fixture.LONG_TTL_SECONDS + 2L);
        pound.expireSessions();
      }
    }

    assertExactly(ProtocolCaptures.readCapture(capture));
  }

  private void expectFrames(int frames) throws IOException {
    assertThat(client.readFrames(frames, SOON, Duration.ofMillis(20))).hasSize(frames);
  }

  private void assertExactly(byte[] expected) throws IOException {
    assertThat(client.read(expected.length, SOON)).isEqualTo(expected);
    assertThat(client.readUntilQuiet(Duration.ofMillis(100))).isEmpty();
  }

  @Test
  void dumpMatchesCapturedBytes() throws IOException {
    byte[] captured = ProtocolCaptures.readCapture("02");
    for (PoundSyncFrame frame : PoundSyncFrame.parse(captured)) {
      clock.set(frame.lastAccess());
      pound.addSession(frame.listener(), frame.service(), frame.key(), frame.backend());
    }
    expectFrames(2);

    client.send(ProtocolCaptures.readCapture("31"));

    assertExactly(captured);
  }

  @ParameterizedTest
  @ValueSource(strings = {"34", "35"})
  void simulatedPoundCrashesOnCapturedMalformedFrames(String capture) throws IOException {
    client.send(ProtocolCaptures.readCapture(capture));

    assertThat(
            pound.crashReasonFuture().orTimeout(10, java.util.concurrent.TimeUnit.SECONDS).join())
        .contains(capture.equals("34") ? "empty key" : "service 9");
    assertThat(pound.isAlive()).isFalse();
  }

  @Test
  void simulatedPoundIgnoresLegacyReplicationFrames() throws IOException {
    // A legacy master sends CLEAR, ADD, UPDATE and DELETE frames to its backup. Pound ignores all
    // four.
    pound.addSession(0, 0, PoundProcess.encodeSessionKeyAsLatin1("alpha"), 1);
    client.send(ProtocolCaptures.readCapture("51"));
    client.send(ProtocolCaptures.readCapture("31"));
    Awaitility.await().until(() -> pound.stats().dumps() == 2);

    assertThat(pound.sessions()).extracting(SimulatedSession::keyText).containsExactly("alpha");
    assertThat(pound.stats().ignoredFrames()).isEqualTo(4);
  }
}
