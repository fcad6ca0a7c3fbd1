package io.ssyncd.source.pound;

import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;

/**
 * Finds and sends the control commands that add and delete a session in one Pound process. One
 * thread sends at a time, and the socket reader thread calls {@link #onCanaryDeleted}.
 *
 * <p>Pound numbers these commands by release, and their neighbours are harmful:
 *
 * <pre>
 *                      7                8               9
 * without poundctl -C  add session      delete session  flush backend
 * with poundctl -C     disable backend  add session     delete session
 * </pre>
 *
 * <p>The probe therefore names a backend that does not exist. Pound then rejects all of these
 * commands except "delete session", which ignores the backend. A deleted canary reveals that
 * command's number, and proves that both sockets belong to the same Pound.
 */
final class PoundControlCommands {
  private static final List<Integer> DELETE_CANDIDATES = List.of(8, 9);
  private static final int NO_SUCH_BACKEND = Integer.MAX_VALUE;
  private static final long CONNECTION_CHECK_MS = 50;
  private static final int MAX_QUEUED_CANARIES = 64;

  private final PoundLink link;
  private final PoundConnection pound;
  private final PoundControlSocket socket;
  private final FarmConfig config;
  private final Duration timeout;
  private final BlockingQueue<HttpKey> deletedCanaries =
      new ArrayBlockingQueue<>(MAX_QUEUED_CANARIES);

  /** Negative, so that these canaries differ from those of dumps. */
  private long nextCanary = Long.MIN_VALUE | System.nanoTime();

  private int deleteCommand = -1;

  PoundControlCommands(
      PoundLink link,
      PoundConnection pound,
      PoundControlSocket socket,
      FarmConfig config,
      Duration timeout) {
    this.link = link;
    this.pound = pound;
    this.socket = socket;
    this.config = config;
    this.timeout = timeout;
  }

  /** Determines and verifies the command numbers. Must succeed before any command is sent. */
  void probe() throws IOException, InterruptedException {
    List<HttpKey> canaries = new ArrayList<>();
    ByteBuffer frames =
        ByteBuffer.allocateDirect(DELETE_CANDIDATES.size() * FrameEncoder.MAX_FRAME);
    // A current timestamp keeps Pound's expiry from deleting a canary and faking a result.
    long nowMs = link.config().clock().millis();
    for (int i = 0; i < DELETE_CANDIDATES.size(); i++) {
      HttpSession canary = newCanary();
      canaries.add(canary.key());
      FrameEncoder.write(new HttpSession(canary.key(), 0, canary.address(), nowMs), frames);
    }
    pound.send(frames.flip());
    pound.awaitTaken();
    for (int i = 0; i < canaries.size(); i++) {
      socket.send(DELETE_CANDIDATES.get(i), canaries.get(i), NO_SUCH_BACKEND);
    }
    int found = canaries.indexOf(awaitDeletionOfAny(canaries));
    deleteCommand = DELETE_CANDIDATES.get(found);

    // A backend failure also deletes canaries. Repeat the test with one that is written afterwards.
    HttpSession second = newCanary();
    FrameEncoder.write(new HttpSession(second.key(), 0, second.address(), nowMs), frames.clear());
    pound.send(frames.flip());
    pound.awaitTaken();

    delete(second.key());
    awaitDeletionOfAny(List.of(second.key()));
    // The other candidate's canary must still exist. If a failing backend faked both results, it
    // deleted this canary too, and the probe times out before it sends a harmful command.
    HttpKey survivor = canaries.get(1 - found);
    delete(survivor);
    awaitDeletionOfAny(List.of(survivor));
    awaitExecuted();
  }

  void add(HttpSession session) throws IOException, InterruptedException {
    socket.send(deleteCommand - 1, session.key(), session.backend());
  }

  void delete(HttpKey key) throws IOException, InterruptedException {
    socket.send(deleteCommand, key, NO_SUCH_BACKEND);
  }

  /**
   * Adds and deletes a canary, and waits for Pound's event. Both commands then work, and the events
   * of all earlier commands have been handled.
   */
  void awaitExecuted() throws IOException, InterruptedException {
    HttpSession canary = newCanary();
    add(canary);
    delete(canary.key());
    awaitDeletionOfAny(List.of(canary.key()));
  }

  void onCanaryDeleted(HttpKey key) {
    while (!deletedCanaries.offer(key)) {
      deletedCanaries.poll();
    }
  }

  private HttpSession newCanary() throws IOException {
    return CanarySession.createForDump(config, link.config().farm(), nextCanary++)
        .orElseThrow(() -> new IOException("no service has sticky sessions"));
  }

  private HttpKey awaitDeletionOfAny(List<HttpKey> canaries)
      throws IOException, InterruptedException {
    long began = System.nanoTime();
    while (System.nanoTime() - began < timeout.toNanos()) {
      HttpKey deleted = deletedCanaries.poll(CONNECTION_CHECK_MS, TimeUnit.MILLISECONDS);
      if (deleted != null && canaries.contains(deleted)) {
        return deleted;
      }
      if (!link.isCurrentConnection(pound)) {
        throw new IOException("the connection to Pound was closed");
      }
    }
    throw new IOException("Pound did not confirm a command within " + timeout.toMillis() + " ms");
  }
}
