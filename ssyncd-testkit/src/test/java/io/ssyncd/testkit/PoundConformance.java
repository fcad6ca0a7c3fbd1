package io.ssyncd.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.io.TempDir;

/**
 * Base class of the Pound conformance tests. Runs one Pound, real or simulated, and restarts it
 * before each test.
 */
@TestInstance(Lifecycle.PER_CLASS)
abstract class PoundConformance {
  static final String FARM = Fixture.FARM;

  /** The time without incoming data after which a stream is considered idle. */
  static final Duration QUIET = Duration.ofMillis(200);

  static final Duration TIMEOUT = Duration.ofSeconds(10);

  PoundProcess pound;
  private final List<PoundSessionSocketClient> clients = new ArrayList<>();

  abstract PoundProcess start(Path directory) throws IOException;

  @BeforeAll
  void startPound(@TempDir Path directory) throws IOException {
    pound = start(directory);
  }

  /** Restarts Pound's worker so that each test begins without sessions or connections. */
  @BeforeEach
  void restartWorker() throws IOException {
    if (pound instanceof PoundSimulatorProcess simulator && pound.isAlive()) {
      simulator.runCommand("restart-worker");
    } else {
      pound.restartWorker();
    }
  }

  @AfterEach
  void closeClients() throws IOException {
    for (PoundSessionSocketClient client : clients) {
      client.close();
    }
    clients.clear();
  }

  @AfterAll
  void stopPound() {
    pound.close();
  }

  /** Connects to Pound, retrying because a newly started worker may not be listening yet. */
  PoundSessionSocketClient connect() {
    PoundSessionSocketClient client =
        Awaitility.await()
            .atMost(TIMEOUT)
            .ignoreExceptionsMatching(e -> e instanceof SocketException)
            .until(() -> PoundSessionSocketClient.connect(pound.sessionSocket()), c -> true);
    clients.add(client);
    return client;
  }

  /**
   * Connects to a Pound without sessions, sends a sync request, and waits until the client receives
   * session events.
   */
  PoundSessionSocketClient subscribeToEvents() throws IOException {
    PoundSessionSocketClient client = connect();
    client.send(PoundSyncFrame.encodeDumpRequest(FARM));
    Awaitility.await("the client hears")
        .atMost(TIMEOUT)
        .until(
            () -> {
              pound.addSession(0, 3, PoundProcess.encodeSessionKeyAsLatin1("marker"), 0);
              return !client.readFrames(Duration.ofMillis(50)).isEmpty();
            });
    pound.deleteSession(0, 3, PoundProcess.encodeSessionKeyAsLatin1("marker"));
    Awaitility.await("the marker is gone")
        .atMost(TIMEOUT)
        .until(
            () ->
                client.readFrames(1, TIMEOUT, QUIET).stream()
                    .anyMatch(f -> f.action() == PoundSyncFrame.DELETE));
    return client;
  }

  /**
   * Reads the expected number of frames, plus any further frames that arrive before the stream goes
   * idle.
   */
  static List<PoundSyncFrame> frames(PoundSessionSocketClient client, int expected)
      throws IOException {
    return client.readFrames(expected, TIMEOUT, QUIET);
  }

  /**
   * Requests a session dump and reads the expected number of frames, plus any that arrive before
   * the stream goes idle.
   */
  static List<PoundSyncFrame> dump(PoundSessionSocketClient client, int expected)
      throws IOException {
    return client.requestDump(FARM, expected, TIMEOUT, QUIET);
  }

  /** Asserts that the client receives the expected bytes and nothing more. */
  static void assertReceivesExactly(PoundSessionSocketClient client, byte[] expected)
      throws IOException {
    assertThat(client.read(expected.length, TIMEOUT)).isEqualTo(expected);
    assertThat(client.readFrames(QUIET)).isEmpty();
  }

  void send(byte[] bytes) throws IOException {
    connect().send(bytes);
  }

  /**
   * Sends WRITE frames and returns Pound's session dump, which is expected to contain one session.
   */
  List<PoundSyncFrame> writeAndDump(byte[] frames) throws IOException {
    return writeAndDump(frames, 1);
  }

  /** Sends WRITE frames and returns Pound's session dump. */
  List<PoundSyncFrame> writeAndDump(byte[] frames, int expected) throws IOException {
    PoundSessionSocketClient client = connect();
    client.send(frames);
    return dump(client, expected);
  }

  void assertCrashesPound(byte[]... pieces) throws IOException {
    PoundSessionSocketClient client = connect();
    for (byte[] piece : pieces) {
      // The pause lets Pound read each piece before the next one arrives.
      if (!client.sendAndCheckConnectionStaysOpen(piece, Duration.ofMillis(100))) {
        break;
      }
    }
    Awaitility.await("death").atMost(TIMEOUT).until(() -> !pound.isAlive());
  }

  static PoundSyncFrame write(int listener, int service, int backend, String key) {
    return PoundSyncFrame.createWriteFrame(
        FARM, listener, service, backend, key, System.currentTimeMillis() / 1000);
  }

  static PoundSyncFrame only(List<PoundSyncFrame> frames) {
    assertThat(frames).hasSize(1);
    return frames.get(0);
  }

  /**
   * Returns a captured frame with its backend and last access time replaced by those of {@code
   * from}. These fields may differ between two Pounds that handled the same request.
   */
  static byte[] withBackendAndLastAccess(byte[] capture, PoundSyncFrame from) {
    int backendAt = 5 + 1 + 1 + FARM.length() + 8;
    ByteBuffer b = ByteBuffer.wrap(capture.clone()).order(ByteOrder.LITTLE_ENDIAN);
    b.putInt(backendAt, from.backend());
    if (from.action() != PoundSyncFrame.DELETE) {
      b.putLong(capture.length - 8, from.lastAccess());
    }
    return b.array();
  }

  static List<String> keys(List<PoundSyncFrame> frames) {
    return frames.stream().map(PoundSyncFrame::keyText).toList();
  }
}
