package io.ssyncd.source.pound;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.OptionalInt;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Disconnects from Pound without breaking its event stream for later connections. If Pound 2.8a.15
 * sends an event to a closed connection, it disables its events permanently (see {@code
 * send_action} in its source). These steps prevent that:
 *
 * <ol>
 *   <li>Open a second connection, which makes Pound stop sending events. Send a frame on it and
 *       wait until Pound reads the frame, which shows that Pound has accepted the connection.
 *   <li>Read from the first connection until no more data arrives.
 *   <li>Half-close the first connection and wait for Pound to close its end. This keeps Pound from
 *       seeing a new connection before it sees the close.
 *   <li>Close the second connection in the same way.
 * </ol>
 */
final class GracefulPoundDisconnect {
  /** The idle time after which a closing connection counts as drained. */
  private static final Duration DRAIN_QUIET = Duration.ofMillis(100);

  private static final Logger log = LoggerFactory.getLogger(GracefulPoundDisconnect.class);
  private static final int TICK_MS = 10;

  private final Path path;
  private final Peer peer;
  private final PoundLinkConfig config;
  private final ByteBuffer scratch;

  /**
   * @param scratch a direct buffer for discarded input
   */
  GracefulPoundDisconnect(Path path, Peer peer, PoundLinkConfig config, ByteBuffer scratch) {
    this.scratch = scratch;
    this.path = path;
    this.peer = peer;
    this.config = config;
  }

  /**
   * Disconnects from Pound gracefully, and always closes the socket. Called on the reader thread.
   * The call usually takes about {@link PoundLinkConfig#drainQuiet}, and at most three times {@link
   * PoundLinkConfig#closeTimeout}.
   *
   * @param frameTruncated whether a frame was only partly sent. If so, this method sends nothing
   *     more, because Pound would treat any further data, even from a new connection, as the rest
   *     of that frame.
   */
  void close(PoundSocket socketToClose, boolean frameTruncated) {
    try (socketToClose) {
      if ((socketToClose.queueInspectorForReaderThread().awaitReadable(0)
              & SocketQueueInspector.HUNG_UP)
          != 0) {
        return;
      }
      if (frameTruncated) {
        halfCloseAndAwaitEof(socketToClose);
        return;
      }
      try (PoundSocket second = PoundSocket.connect(path)) {
        if (second.peerCredentials().getPid() == peer.process().pid()) {
          stopAndDrainSessionEvents(socketToClose, second);
          halfCloseAndAwaitEof(socketToClose);
          halfCloseAndAwaitEof(second);
          return;
        }
      }
      halfCloseAndAwaitEof(socketToClose);
    } catch (IOException e) {
      log.info(
          "Farm {}: the connection to Pound was not closed cleanly: {}",
          config.farm(),
          e.getMessage());
    }
  }

  private void stopAndDrainSessionEvents(
      PoundSocket connectionToClose, PoundSocket secondConnection) throws IOException {
    ByteBuffer marker = ByteBuffer.allocateDirect(FrameEncoder.MAX_FRAME);
    FrameEncoder.marker(config.farm(), marker);
    marker.flip();
    if (secondConnection.write(marker) == 0) {
      // The write timed out, so Pound has stopped reading. Such a Pound sends no events either, so
      // there is nothing to drain from connectionToClose.
      return;
    }
    long deadline = System.nanoTime() + PoundLinkConfig.CLOSE_TIMEOUT.toNanos();
    long quietSince = 0;
    while (System.nanoTime() < deadline) {
      int bytesOnFirst = discardAvailableInput(connectionToClose, TICK_MS);
      int bytesOnSecond = discardAvailableInput(secondConnection, 0);
      if (bytesOnFirst < 0 || bytesOnSecond < 0) {
        return; // Pound has closed the connection or exited.
      }
      OptionalInt unsent = secondConnection.queueInspectorForReaderThread().sendQueueBytes();
      long now = System.nanoTime();
      if (bytesOnFirst + bytesOnSecond > 0 || (unsent.isPresent() && unsent.getAsInt() != 0)) {
        quietSince = 0;
      } else if (quietSince == 0) {
        quietSince = now;
      } else if (now - quietSince >= DRAIN_QUIET.toNanos()) {
        return;
      }
    }
  }

  /** Shuts down the socket's output, and waits for Pound to close its end. */
  private void halfCloseAndAwaitEof(PoundSocket socket) throws IOException {
    socket.shutdownOutput();
    long deadline = System.nanoTime() + PoundLinkConfig.CLOSE_TIMEOUT.toNanos();
    while (System.nanoTime() < deadline) {
      if (discardAvailableInput(socket, TICK_MS) < 0) {
        return;
      }
    }
    log.info(
        "Farm {}: Pound did not close its end of the session socket before the timeout.",
        config.farm());
  }

  /**
   * Reads and discards available input. Returns the number of bytes, or -1 at the end of the
   * stream.
   */
  private int discardAvailableInput(PoundSocket socket, int waitMs) throws IOException {
    if (socket.queueInspectorForReaderThread().awaitReadable(waitMs) == 0) {
      return 0;
    }
    scratch.clear();
    return socket.read(scratch);
  }
}
