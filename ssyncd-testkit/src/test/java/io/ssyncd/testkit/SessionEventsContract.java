package io.ssyncd.testkit;

import static io.ssyncd.testkit.PoundProcess.encodeSessionKeyAsLatin1;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.pound.standin.SimulatedSession;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Checks that the session events of the real or simulated Pound match the bytes in the protocol
 * captures.
 */
abstract class SessionEventsContract extends PoundConformance {
  /**
   * Returns the test cases: a capture's name, and the listener, service and session key of the
   * request that produced it.
   */
  static Stream<Arguments> requestsAndCaptures() {
    return Stream.of(
        Arguments.of("10", 0, 3, "abc"),
        Arguments.of("13", 0, 1, "deadbeef01"),
        Arguments.of("14", 0, 2, "XYZ-42"),
        Arguments.of("15", 1, 0, "YWxpY2U6c2VjcmV0"),
        Arguments.of("16", 1, 1, "bob"),
        Arguments.of("17", 1, 1, "\u00c3\u00a9\u00ff\u0080z"),
        Arguments.of("18", 1, 1, "K".repeat(300)),
        Arguments.of("25", 0, 3, "A".repeat(127)));
  }

  @ParameterizedTest
  @MethodSource("requestsAndCaptures")
  void newSessionEventMatchesCapturedBytes(String capture, int listener, int service, String text)
      throws IOException {
    PoundSessionSocketClient client = subscribeToEvents();
    byte[] captured = ProtocolCaptures.readCapture(capture);

    pound.sendClientRequest(listener, service, encodeSessionKeyAsLatin1(text));

    byte[] announced = client.read(captured.length, TIMEOUT);
    PoundSyncFrame frame = only(PoundSyncFrame.parse(announced));
    assertThat(announced).isEqualTo(withBackendAndLastAccess(captured, frame));
    assertThat(frame.lastAccess())
        .isBetween(PoundSyncFrame.parse(captured).get(0).lastAccess() / 2, Long.MAX_VALUE);
    assertThat(client.readFrames(QUIET)).isEmpty();
  }

  @Test
  void refreshEventMatchesCapturedBytesAndIsSentOncePerSecond() throws IOException {
    PoundSessionSocketClient client = subscribeToEvents();
    byte[] captured = ProtocolCaptures.readCapture("11");
    pound.sendClientRequest(0, 3, encodeSessionKeyAsLatin1("abc"));
    PoundSyncFrame added = only(PoundSyncFrame.parse(client.read(captured.length, TIMEOUT)));

    List<PoundSyncFrame> updates = new ArrayList<>();
    int[] requests = {0};
    Awaitility.await()
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(10))
        .until(
            () -> {
              pound.sendClientRequest(0, 3, encodeSessionKeyAsLatin1("abc"));
              requests[0]++;
              updates.addAll(client.readFrames(Duration.ofMillis(5)));
              return updates.size() >= 2;
            });

    for (PoundSyncFrame update : updates) {
      assertThat(update.encode(5)).isEqualTo(withBackendAndLastAccess(captured, update));
      assertThat(update.backend()).isEqualTo(added.backend());
    }
    assertThat(updates.get(1).lastAccess()).isGreaterThan(updates.get(0).lastAccess());
    assertThat(requests[0]).isGreaterThan(updates.size());
  }

  @Test
  void ipSessionEventMatchesCapturedBytes() throws IOException {
    PoundSessionSocketClient client = subscribeToEvents();
    byte[] captured = ProtocolCaptures.readCapture("12");
    byte[] first = Arrays.copyOf(captured, captured.length / 2);
    pound.sendClientRequest(0, 0, encodeSessionKeyAsLatin1("127.0.0.1"));

    PoundSyncFrame added = only(PoundSyncFrame.parse(client.read(first.length, TIMEOUT)));

    byte[] expected = withBackendAndLastAccess(first, added);
    expected[5] = PoundSyncFrame.ADD;
    assertThat(added.encode(5)).isEqualTo(expected);
  }

  @Test
  void poundctlAddDeleteAndFlushEventsMatchCapturedBytes() throws IOException {
    PoundSessionSocketClient client = subscribeToEvents();

    pound.addSession(0, 3, encodeSessionKeyAsLatin1("ctlkey"), 1);
    pound.addSession(0, 3, encodeSessionKeyAsLatin1("ctlkey"), 0);
    pound.addSession(0, 3, encodeSessionKeyAsLatin1("abc"), 1);
    pound.deleteSession(0, 3, encodeSessionKeyAsLatin1("abc"));
    pound.addSession(0, 3, encodeSessionKeyAsLatin1("A".repeat(127)), 0);
    pound.deleteBackendSessions(0, 3, 0);

    List<PoundSyncFrame> events = frames(client, 7);
    assertThat(events).hasSize(7);
    assertThat(events.get(0).encode(5))
        .isEqualTo(withBackendAndLastAccess(ProtocolCaptures.readCapture("22"), events.get(0)));
    assertThat(events.get(1).encode(5))
        .isEqualTo(withBackendAndLastAccess(ProtocolCaptures.readCapture("23"), events.get(1)));
    assertThat(events.get(3).encode(5)).isEqualTo(ProtocolCaptures.readCapture("20"));
    assertThat(events.get(4).encode(5))
        .isEqualTo(withBackendAndLastAccess(ProtocolCaptures.readCapture("25"), events.get(4)));
    assertThat(PoundSyncFrame.concat(events.get(5).encode(5), events.get(6).encode(5)))
        .isEqualTo(ProtocolCaptures.readCapture("26"));
  }

  @Test
  void poundDeletesAllSessionsOfADeadBackend() throws IOException {
    PoundSessionSocketClient client = subscribeToEvents();
    pound.addSession(1, 1, encodeSessionKeyAsLatin1("a"), 0);
    pound.addSession(1, 1, encodeSessionKeyAsLatin1("b"), 0);
    pound.addSession(1, 1, encodeSessionKeyAsLatin1("c"), 1);
    frames(client, 3);

    pound.simulateBackendFailure(1, 1, 0);

    Awaitility.await()
        .atMost(TIMEOUT)
        .until(() -> pound.sessions().stream().noneMatch(s -> s.backend() == 0));
    List<PoundSyncFrame> deletes =
        frames(client, 2).stream().filter(f -> f.action() == PoundSyncFrame.DELETE).toList();
    assertThat(keys(deletes)).containsExactlyInAnyOrder("a", "b");
  }

  @Test
  void disablingABackendSendsNoEvents() throws IOException {
    PoundSessionSocketClient client = subscribeToEvents();
    pound.addSession(0, 3, encodeSessionKeyAsLatin1("a"), 1);
    frames(client, 1);

    pound.setBackendDisabled(0, 3, 1, true);

    assertThat(client.readFrames(QUIET)).isEmpty();
    assertThat(pound.sessions()).hasSize(1);
  }

  @Test
  void dumpMatchesCapturedBytes() throws IOException {
    byte[] captured = ProtocolCaptures.readCapture("02");
    List<PoundSyncFrame> sessions = PoundSyncFrame.parse(captured);
    PoundSessionSocketClient client = connect();
    for (PoundSyncFrame session : sessions) {
      client.send(session.withAction(PoundSyncFrame.WRITE).encode());
    }

    client.send(ProtocolCaptures.readCapture("01"));

    assertReceivesExactly(client, captured);
  }

  @Test
  void dumpFollowsPoundHashTableOrder() throws IOException {
    PoundSessionSocketClient client = connect();
    IntStream.range(0, 60).forEach(i -> sendUnchecked(client, write(0, 3, 0, "key-" + i)));
    Awaitility.await().atMost(TIMEOUT).until(() -> pound.sessions().size() == 60);
    for (int i = 0; i < 45; i++) {
      pound.deleteSession(0, 3, encodeSessionKeyAsLatin1("key-" + i));
    }

    List<String> dumped = keys(dump(client, 15));

    // The expected order was recorded from the real Pound with OpenSSL 3.0.
    assertThat(dumped).containsExactly(ORDER);
  }

  /** The order in which the real Pound dumps these session keys. */
  private static final String[] ORDER = {
    "key-57", "key-58", "key-56", "key-46", "key-51", "key-48", "key-50", "key-47", "key-55",
    "key-49", "key-53", "key-54", "key-59", "key-52", "key-45"
  };

  private static void sendUnchecked(PoundSessionSocketClient client, PoundSyncFrame frame) {
    try {
      client.send(frame.encode());
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }

  @Test
  void sessionSocketHasOwnerOnlyPermissions() throws IOException {
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(pound.sessionSocket())))
        .isEqualTo("rwx------");
  }

  @Test
  void restartedPoundHasNewPidAndNoSessions() throws IOException {
    pound.addSession(0, 3, encodeSessionKeyAsLatin1("a"), 1);
    long before = pound.pid();

    pound.restartWorker();

    assertThat(pound.pid()).isNotEqualTo(before);
    assertThat(pound.isAlive()).isTrue();
    assertThat(pound.sessions()).isEmpty();
    assertThat(connect().requestDump(FARM, QUIET)).isEmpty();
  }

  @Test
  void poundctlAndDumpListTheSameSessions() throws IOException {
    pound.addSession(0, 3, encodeSessionKeyAsLatin1("a"), 1);
    pound.addSession(1, 1, encodeSessionKeyAsLatin1("b"), 2);

    List<PoundSyncFrame> dump = dump(connect(), 2);

    assertThat(dump).extracting(PoundSyncFrame::keyText).containsExactlyInAnyOrder("a", "b");
    assertThat(pound.sessions())
        .extracting(SimulatedSession::keyText)
        .containsExactlyInAnyOrder("a", "b");
  }
}
