package io.ssyncd.pound.standin;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Sends session events to the most recently accepted connection, as Pound 2.8a.15 does in {@code
 * notify} and {@code send_action}.
 *
 * <p>A SYNC_REQUEST starts the events. They stop in these cases:
 *
 * <ul>
 *   <li>Another connection is accepted.
 *   <li>Any connection is closed.
 *   <li>A send fails. The events then stay off until the simulated worker process restarts.
 * </ul>
 *
 * <p>Thread-safe. A send blocks while the client is not reading.
 */
final class SimulatorSessionEventStream implements SimulatorEventSender {
  /**
   * The maximum frame size: 29 fixed bytes, plus up to 255 bytes each for the farm name, the
   * session key and the backend address.
   */
  private static final int MAX_FRAME_BYTES = 29 + 3 * 255;

  private static final int MAX_PAUSE_NANOS = 1_000_000;

  private final byte[] farm;
  private final ByteBuffer frame =
      ByteBuffer.allocateDirect(MAX_FRAME_BYTES).order(ByteOrder.LITTLE_ENDIAN);
  private final LongAdder sent = new LongAdder();

  /**
   * The connection to which session events are sent. Only the simulator's thread that accepts
   * connections assigns this field.
   */
  private volatile @Nullable SocketChannel current;

  private volatile boolean listening;
  private volatile boolean disabledBySendFailure;
  private final AtomicInteger connections = new AtomicInteger();
  private volatile boolean stopped;
  private volatile boolean blocked;

  SimulatorSessionEventStream(String farm) {
    this.farm = farm.getBytes(StandardCharsets.UTF_8);
  }

  /** Redirects events to the new connection. No events are sent until a SYNC_REQUEST arrives. */
  void onConnectionAccepted(SocketChannel connection) {
    current = connection;
    connections.incrementAndGet();
    listening = false;
  }

  /**
   * Stops sending session events, because Pound stops them for all clients when any one connection
   * closes.
   */
  void onConnectionClosed() {
    connections.set(0);
  }

  /**
   * Enables or disables the sending of session events to the client. A SYNC_REQUEST frame from the
   * client enables sending. Sending is suspended while the simulator handles a WRITE frame, which
   * stores a session.
   */
  void setSubscribed(boolean isSubscribed) {
    listening = isSubscribed;
  }

  boolean isClientSubscribedToEvents() {
    return listening;
  }

  boolean areEventsDisabledBySendFailure() {
    return disabledBySendFailure;
  }

  /**
   * Returns the simulated value of Pound's connection counter. Each accepted connection increments
   * it, and any closed connection resets it to zero. It may therefore differ from the number of
   * open connections.
   */
  int connectionCount() {
    return connections.get();
  }

  long sentFrameCount() {
    return sent.sum();
  }

  boolean isSendBlocked() {
    return blocked;
  }

  /** Aborts a blocked send and all later sends. */
  void stop() {
    stopped = true;
  }

  @Override
  public void sendEvent(
      int action, int listener, int service, int backend, byte[] key, String content, long access) {
    if (!listening || disabledBySendFailure || connections.get() < 1) {
      return;
    }
    synchronized (frame) {
      SocketChannel to = current;
      if (to == null || disabledBySendFailure) {
        return;
      }
      encodeEventFrame(action, listener, service, backend, key, content, access);
      sendEncodedFrame(to);
    }
  }

  private void encodeEventFrame(
      int action,
      int listener,
      int service,
      int backend,
      byte[] key,
      String content,
      long lastAccess) {
    frame.clear();
    frame.put((byte) 0xef).put((byte) 0xab).put((byte) 6);
    // Pound always sends 5 in the length field, regardless of the frame's size.
    frame.putShort((short) 5).put((byte) action);
    putLengthPrefixed(farm);
    frame.putInt(listener).putInt(service).putInt(backend);
    putLengthPrefixed(key);
    if (action != DELETE) {
      putLengthPrefixed(content.getBytes(StandardCharsets.ISO_8859_1));
      frame.putLong(lastAccess & 0xffff_ffffL);
    }
    frame.flip();
  }

  /**
   * Writes a length byte followed by the value. For an empty value, even the length byte is
   * omitted, as in Pound. That case never occurs for session keys and backend addresses.
   */
  private void putLengthPrefixed(byte[] value) {
    if (value.length > 0) {
      frame.put((byte) value.length).put(value);
    }
  }

  private void sendEncodedFrame(SocketChannel connection) {
    try {
      int pause = 20_000;
      while (frame.hasRemaining() && !stopped) {
        if (connection.write(frame) == 0) {
          blocked = true;
          LockSupport.parkNanos(this, pause);
          pause = Math.min(MAX_PAUSE_NANOS, 2 * pause);
        }
      }
      sent.increment();
    } catch (IOException e) {
      // Reproduce a Pound bug: after a send error such as EPIPE, Pound never sends session events
      // again.
      disabledBySendFailure = !stopped;
      closeAfterFailure(connection);
    } finally {
      blocked = false;
    }
  }

  private static void closeAfterFailure(SocketChannel connection) {
    try {
      connection.close();
    } catch (IOException e) {
      throw new UncheckedIOException("cannot close a connection after a failed send", e);
    }
  }
}
