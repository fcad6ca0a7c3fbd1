package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.Unpooled;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelOutboundInvoker;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.ssl.SslHandler;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A connection whose sender writes a small frame to the socket itself. Waking the network thread
 * would cost more than the write. Large frames, bytes that the socket does not take, and all frames
 * behind them go through Netty, so frames keep their order and no sender waits for the peer.
 *
 * <p>After the handshake, Netty writes TLS records of its own only to close the connection, or to
 * update the keys after 128 GiB. A frame that is sent at that very moment can overtake the record.
 * The peer then closes the connection, and the requests in flight fail as after any lost
 * connection.
 */
final class FrameChannel extends NioSocketChannel {
  private static final Logger log = LoggerFactory.getLogger(FrameChannel.class);

  /** Fits into one TLS record, and bounds the time for which the Raft thread encrypts. */
  static final int MAX_DIRECT_BYTES = 8192;

  private final Object sendLock = new Object();

  /** The bytes that Netty has not passed to the socket yet. Increased only under the lock. */
  private final AtomicInteger queuedBytes = new AtomicInteger();

  private @Nullable ByteBuffer tlsRecord;

  /** Replaces the pipeline for all input once it is set. Confined to the network thread. */
  private @Nullable FrameReader reader;

  /** Accepts connections as {@link FrameChannel}s. */
  static final class Listener extends NioServerSocketChannel {
    @Override
    protected int doReadMessages(List<Object> accepted) throws IOException {
      SocketChannel socket = javaChannel().accept();
      if (socket == null) {
        return 0;
      }
      accepted.add(new FrameChannel(this, socket));
      return 1;
    }
  }

  FrameChannel() {}

  private FrameChannel(Channel parent, SocketChannel socket) {
    super(parent, socket);
    config().setRecvByteBufAllocator(new ReceiveBuffers());
  }

  /**
   * Sends a frame after the handshake. A failure closes the connection. Thread-safe; never blocks.
   */
  void send(TransportFrame frame) {
    ByteBuffer bytes = frame.encode();
    try {
      synchronized (sendLock) {
        SslHandler tls = pipeline().get(SslHandler.class);
        if (bytes.remaining() <= MAX_DIRECT_BYTES && hasNothingQueued()) {
          // A closed channel has lost its handlers, but its socket then refuses the plain text.
          ByteBuffer wire = tls == null ? bytes : encrypt(tls.engine(), bytes);
          javaChannel().write(wire);
          if (tls != null && wire.hasRemaining()) {
            ChannelOutboundInvoker belowTls = pipeline().context(tls);
            enqueue(belowTls == null ? this : belowTls, Unpooled.copiedBuffer(wire));
          }
        }
        if (bytes.hasRemaining()) {
          enqueue(this, Unpooled.wrappedBuffer(bytes));
        }
      }
    } catch (IOException | RejectedExecutionException e) {
      log.debug("Cannot send to {}, so the connection is being closed.", remoteAddress(), e);
      NettyChannels.close(this);
    }
  }

  /**
   * Passes all further input to the handler. Call on the network thread, at a point at which the
   * peer waits for a response, so that the pipeline holds no part of a frame.
   */
  void readFrames(Consumer<TransportFrame> handler) {
    SslHandler tls = pipeline().get(SslHandler.class);
    reader = new FrameReader(tls == null ? null : tls.engine(), this::flushTls, handler);
  }

  private void flushTls() {
    synchronized (sendLock) {
      flush();
    }
  }

  @Override
  protected int doReadBytes(ByteBuf buffer) throws Exception {
    if (reader == null) {
      return super.doReadBytes(buffer);
    }
    return reader.read(javaChannel()) ? 0 : -1;
  }

  /** Allocates no buffer that the {@link #reader} would leave unused. */
  private final class ReceiveBuffers extends AdaptiveRecvByteBufAllocator {
    @Override
    @SuppressWarnings("deprecation") // Netty's own signature has the deprecated type.
    public Handle newHandle() {
      return new DelegatingHandle(super.newHandle()) {
        @Override
        public ByteBuf allocate(ByteBufAllocator allocator) {
          return reader == null ? super.allocate(allocator) : Unpooled.EMPTY_BUFFER;
        }
      };
    }
  }

  /** Netty does not count the writes that the network thread has queued for itself. */
  @Override
  public boolean isWritable() {
    return super.isWritable() && queuedBytes.get() <= config().getWriteBufferHighWaterMark();
  }

  int queuedBytes() {
    return queuedBytes.get();
  }

  /** The outbound buffer also holds Netty's own TLS records. */
  private boolean hasNothingQueued() {
    ChannelOutboundBuffer unsent = unsafe().outboundBuffer();
    return queuedBytes.get() == 0 && unsent != null && unsent.totalPendingWriteBytes() == 0;
  }

  /** Returns the next TLS record. If that is a key update, the frame stays unconsumed. */
  private ByteBuffer encrypt(SSLEngine engine, ByteBuffer frame) throws SSLException {
    if (tlsRecord == null) {
      tlsRecord = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
    }
    SSLEngineResult.Status status = engine.wrap(frame, tlsRecord.clear()).getStatus();
    if (status == SSLEngineResult.Status.CLOSED) {
      throw new SSLException("the TLS session is closed");
    }
    return tlsRecord.flip();
  }

  private void enqueue(ChannelOutboundInvoker target, ByteBuf bytes) {
    int size = bytes.readableBytes();
    queuedBytes.addAndGet(size);
    Runnable write =
        () ->
            target
                .writeAndFlush(bytes)
                .addListener(
                    done -> {
                      if (done.isSuccess()) {
                        queuedBytes.addAndGet(-size);
                      } else {
                        // The peer may have received half a frame.
                        NettyChannels.close(this);
                      }
                    });
    if (eventLoop().inEventLoop()) {
      // An immediate write would overtake those that other threads have queued.
      eventLoop().execute(write);
    } else {
      write.run();
    }
  }
}
