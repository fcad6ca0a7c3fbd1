package io.ssyncd.testkit;

import static io.ssyncd.testkit.PoundProcess.encodeSessionKeyAsLatin1;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;

/**
 * Specifies which connection receives Pound's session events, and when Pound stops sending them.
 */
abstract class ConnectionsContract extends PoundConformance {
  @Test
  void poundSendsNoEventsUntilADumpIsRequested() throws IOException {
    PoundSessionSocketClient client = connect();
    pound.addSession(0, 3, encodeSessionKeyAsLatin1("before"), 1);

    assertThat(client.readFrames(QUIET)).isEmpty();
    assertThat(keys(dump(client, 1))).containsExactly("before");
  }

  @Test
  void poundKeepsSendingSessionEventsAfterASessionIsWritten() throws IOException {
    PoundSessionSocketClient client = subscribeToEvents();
    client.send(write(0, 3, 1, "written").encode());
    Awaitility.await().atMost(TIMEOUT).until(() -> pound.sessions().size() == 1);

    pound.addSession(0, 3, encodeSessionKeyAsLatin1("after"), 1);

    assertThat(keys(frames(client, 1))).containsExactly("after");
  }

  @Test
  void poundSendsEventsOnlyToNewestConnection() throws IOException {
    PoundSessionSocketClient old = subscribeToEvents();
    PoundSessionSocketClient young = connectAndAwaitAccept("young");
    pound.addSession(0, 3, encodeSessionKeyAsLatin1("a"), 1);

    assertThat(old.readFrames(QUIET)).isEmpty();
    assertThat(young.readFrames(QUIET)).isEmpty();

    old.send(PoundSyncFrame.encodeDumpRequest(FARM));
    assertThat(keys(frames(young, 2))).containsExactlyInAnyOrder("a", "young");
    assertThat(old.readFrames(QUIET)).isEmpty();
    pound.addSession(0, 3, encodeSessionKeyAsLatin1("b"), 1);
    assertThat(keys(frames(young, 1))).containsExactly("b");
  }

  /**
   * Opens a connection and confirms that Pound has accepted it by writing a session with the given
   * key.
   */
  private PoundSessionSocketClient connectAndAwaitAccept(String text) throws IOException {
    PoundSessionSocketClient client = connect();
    client.send(write(0, 3, 1, text).encode());
    Awaitility.await()
        .atMost(TIMEOUT)
        .until(() -> pound.sessions().stream().anyMatch(s -> s.keyText().equals(text)));
    return client;
  }

  @Test
  void poundStopsSendingEventsWhenAnyConnectionCloses() throws IOException {
    PoundSessionSocketClient old = subscribeToEvents();
    PoundSessionSocketClient young = connectAndAwaitAccept("young");
    assertThat(dump(young, 1)).hasSize(1);
    old.close();
    Awaitility.await("silence")
        .atMost(TIMEOUT)
        .until(
            () -> {
              pound.addSession(0, 3, encodeSessionKeyAsLatin1("young"), 1);
              return young.readFrames(QUIET).isEmpty();
            });

    assertThat(young.requestDump(FARM, QUIET)).isEmpty();

    assertThat(keys(dump(connect(), 1))).containsExactly("young");
  }

  @Test
  void halfCloseEndsTheConnection() throws IOException {
    PoundSessionSocketClient client = subscribeToEvents();
    client.shutdownOutput();

    Awaitility.await()
        .atMost(TIMEOUT)
        .until(
            () -> {
              client.readFrames(Duration.ofMillis(20));
              return client.isClosedByPeer();
            });
  }

  @Test
  void writeSentJustBeforeCloseMayBeLost() throws IOException {
    int sent = 0;
    do {
      for (int i = 0; i < 50; i++, sent++) {
        try (PoundSessionSocketClient client = connect()) {
          client.send(write(0, 3, 1, "last-words-" + sent).encode());
        }
      }
    } while (pound.sessions().size() == sent && sent < 2_000);
    int kept = pound.sessions().size();

    assertThat(kept).isLessThan(sent);
    assertThat(pound.isAlive()).isTrue();
  }

  @Test
  void sendFailureStopsSessionEventsButNotWrites() throws IOException {
    PoundSessionSocketClient client = subscribeToEvents();
    breakEventStream(client);

    pound.addSession(0, 3, encodeSessionKeyAsLatin1("unheard"), 1);
    PoundSessionSocketClient next = connect();
    assertThat(next.requestDump(FARM, QUIET)).isEmpty();
    next.send(write(0, 3, 1, "written").encode());
    Awaitility.await()
        .atMost(TIMEOUT)
        .until(() -> pound.sessions().stream().anyMatch(s -> s.keyText().equals("written")));
    assertThat(next.requestDump(FARM, QUIET)).isEmpty();

    pound.restartWorker();
    PoundSessionSocketClient last = subscribeToEvents();
    pound.addSession(0, 3, encodeSessionKeyAsLatin1("heard"), 1);
    assertThat(keys(frames(last, 1))).containsExactly("heard");
  }

  /**
   * Fills the socket buffer with events, then closes the connection while Pound is blocked in a
   * send.
   */
  private void breakEventStream(PoundSessionSocketClient client) throws IOException {
    Thread traffic = startBackgroundTraffic(600);
    awaitTrafficBlocked();
    client.close();
    Awaitility.await().atMost(Duration.ofSeconds(30)).until(() -> !traffic.isAlive());
  }

  @Test
  void poundStallsUntilItsSessionEventsAreRead() throws IOException {
    PoundSessionSocketClient client = subscribeToEvents();
    Thread traffic = startBackgroundTraffic(600);
    awaitTrafficBlocked();
    assertThat(traffic.isAlive()).isTrue();

    int received = 0;
    while (received < 600) {
      int more = frames(client, 1).size();
      assertThat(more).as("frames after the first " + received).isPositive();
      received += more;
    }
    Awaitility.await().atMost(TIMEOUT).until(() -> !traffic.isAlive());
  }

  private Thread startBackgroundTraffic(int count) {
    progress.set(0);
    Thread traffic =
        new Thread(
            () -> {
              try {
                for (int i = 0; i < count; i++) {
                  pound.sendClientRequest(0, 3, encodeSessionKeyAsLatin1("stall-" + i));
                  progress.incrementAndGet();
                }
              } catch (IOException | IllegalStateException e) {
                progress.set(-1);
              }
            },
            "traffic");
    traffic.setDaemon(true);
    traffic.start();
    return traffic;
  }

  private final AtomicInteger progress = new AtomicInteger();

  /**
   * Waits until at least 100 requests have completed and the background traffic has stopped making
   * progress.
   */
  private void awaitTrafficBlocked() {
    int[] last = {-1};
    Awaitility.await()
        .atMost(Duration.ofSeconds(30))
        .pollInterval(Duration.ofMillis(250))
        .until(
            () -> {
              int now = progress.get();
              boolean still = now == last[0] && now >= 100;
              last[0] = now;
              return still;
            });
    assertThat(progress.get()).isBetween(100, 500);
  }
}
