package io.ssyncd.log.atomix.net;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.util.function.Consumer;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Reads, decrypts and splits a member's requests after its handshake. For a small request, Netty's
 * pipeline and pooled buffers would cost as much as the request itself. Confined to the network
 * thread.
 */
final class FrameReader {
  /** Holds several TLS records, and bounds the time for which one connection delays the others. */
  private static final int BUFFER_BYTES = 64 * 1024;

  private final @Nullable SSLEngine tls;
  private final Runnable flushTls;
  private final Consumer<TransportFrame> handler;
  private final ByteBuffer received = ByteBuffer.allocate(BUFFER_BYTES);
  private final ByteBuffer decrypted;
  private final ByteBuffer length = ByteBuffer.allocate(TransportFrame.LENGTH_BYTES);

  /** The frame that is being filled, or null while its length is incomplete. */
  private @Nullable ByteBuffer frame;

  /**
   * @param flushTls sends the pending TLS handshake records, such as the response to a key update
   */
  FrameReader(@Nullable SSLEngine tls, Runnable flushTls, Consumer<TransportFrame> handler) {
    this.tls = tls;
    this.flushTls = flushTls;
    this.handler = handler;
    this.decrypted =
        ByteBuffer.allocate(tls == null ? 0 : tls.getSession().getApplicationBufferSize());
  }

  /**
   * Reads once, and returns false if the peer has closed the connection.
   *
   * @throws IllegalArgumentException if a frame is malformed
   */
  boolean read(ReadableByteChannel socket) throws IOException {
    if (socket.read(received) < 0) {
      return false;
    }
    received.flip();
    try {
      if (tls != null) {
        return decrypt(tls);
      }
      split(received);
      return true;
    } finally {
      received.compact();
    }
  }

  private boolean decrypt(SSLEngine engine) throws SSLException {
    while (received.hasRemaining()) {
      SSLEngineResult result = engine.unwrap(received, decrypted.clear());
      split(decrypted.flip());
      if (result.getStatus() == SSLEngineResult.Status.CLOSED) {
        return false;
      }
      if (result.getStatus() == SSLEngineResult.Status.BUFFER_UNDERFLOW) {
        return true;
      }
      if (result.getHandshakeStatus() != SSLEngineResult.HandshakeStatus.NOT_HANDSHAKING) {
        for (Runnable task; (task = engine.getDelegatedTask()) != null; ) {
          task.run();
        }
        flushTls.run();
      }
      if (result.bytesConsumed() == 0) {
        throw new SSLException("cannot decrypt a TLS record: " + result.getStatus());
      }
    }
    return true;
  }

  private void split(ByteBuffer bytes) {
    while (bytes.hasRemaining()) {
      ByteBuffer current = frame;
      if (current == null) {
        if (!fill(length, bytes)) {
          return;
        }
        int size = length.getInt(0);
        length.clear();
        if (size < 0 || size > TransportFrame.MAX_BYTES) {
          throw new IllegalArgumentException(
              "the network frame has an invalid length of "
                  + Integer.toUnsignedString(size)
                  + " bytes");
        }
        current = ByteBuffer.allocate(size);
      }
      frame = fill(current, bytes) ? null : current;
      if (frame == null) {
        handler.accept(TransportFrame.decode(current.flip()));
      }
    }
  }

  /** Returns whether the target is full. */
  private static boolean fill(ByteBuffer target, ByteBuffer source) {
    int count = Math.min(target.remaining(), source.remaining());
    target.put(source.array(), source.position(), count);
    source.position(source.position() + count);
    return !target.hasRemaining();
  }
}
