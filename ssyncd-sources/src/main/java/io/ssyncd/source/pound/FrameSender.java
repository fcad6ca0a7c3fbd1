package io.ssyncd.source.pound;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.OptionalInt;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;

/**
 * Sends frames on a connection to Pound. One thread sends at a time, in writes small enough that
 * the kernel does not split them. Thread-safe.
 */
final class FrameSender {
  private final PoundLinkConfig config;
  private final PoundSocket socket;
  private final int pieceBytes;
  private final SocketQueue queue;
  private final ReentrantLock sending = new ReentrantLock();
  private final ByteBuffer small = ByteBuffer.allocateDirect(3 * FrameEncoder.MAX_FRAME);
  private volatile boolean open = true;
  private volatile boolean stuck;
  private volatile boolean cut;
  private volatile long progressNanos = System.nanoTime();

  /**
   * Equals {@link #progressNanos} while the last frame sent is a ping. Guarded by {@link #sending}.
   */
  private long pingNanos = progressNanos - 1;

  FrameSender(PoundLinkConfig config, PoundSocket socket) throws IOException {
    this.config = config;
    this.socket = socket;
    this.pieceBytes = socket.pieceBytes();
    this.queue = socket.sendersQueue();
  }

  /** Returns the largest write that the kernel does not split. */
  int pieceBytes() {
    return pieceBytes;
  }

  /** Returns when the socket last accepted data, by {@link System#nanoTime()}. */
  long progressNanos() {
    return progressNanos;
  }

  boolean isOpen() {
    return open;
  }

  /** Returns whether a send timed out and Pound has not been seen to read anything since. */
  boolean isStuck() {
    return stuck;
  }

  /** Clears the stalled state. Called when Pound has read all sent data. */
  void taken() {
    stuck = false;
  }

  /**
   * Returns whether a send timed out in the middle of a frame. Nothing more may be sent, because
   * Pound would read it as the rest of that frame.
   */
  boolean isCut() {
    return cut;
  }

  /** Stops sending. No data is sent after this method returns. */
  void close() {
    open = false;
    sending
        .lock(); // Taking the lock waits for a write in progress, which returns within the socket
                 // timeout.
    sending.unlock();
  }

  /**
   * Sends complete frames, blocking while the socket buffer is full.
   *
   * @param frames a direct buffer, which is fully consumed
   * @throws IOException if the connection closed, or Pound read nothing for {@link
   *     PoundLinkConfig#answerTimeout}
   */
  void send(ByteBuffer frames) throws IOException, InterruptedException {
    sending.lockInterruptibly();
    try {
      send(frames, config.answerTimeout(), OnInterrupt.THROW);
    } finally {
      sending.unlock();
    }
  }

  private void send(ByteBuffer frames, Duration patience, OnInterrupt onInterrupt)
      throws IOException, InterruptedException {
    int from = frames.position();
    long waitingSince = System.nanoTime();
    while (frames.hasRemaining()) {
      boolean begun = frames.position() > from;
      if (onInterrupt == OnInterrupt.THROW && !begun && Thread.interrupted()) {
        throw new InterruptedException();
      }
      if (!open) {
        throw new IOException(config.socket() + ": the connection to Pound was closed");
      }
      if (socket.write(frames) > 0) {
        waitingSince = System.nanoTime();
        progressNanos = waitingSince;
        stuck = false;
      } else if (System.nanoTime() - waitingSince > patience.toNanos()) {
        stuck = true;
        if (begun) {
          cut = true;
          open = false;
        }
        throw new IOException(
            config.socket() + ": Pound has stopped reading from its session socket");
      }
    }
  }

  /**
   * Waits until Pound has read all sent data.
   *
   * @return false if the kernel does not report the size of the send queue
   * @throws IOException if the connection closed, or Pound read nothing for {@link
   *     PoundLinkConfig#answerTimeout}
   */
  boolean awaitReceived() throws IOException, InterruptedException {
    int least = Integer.MAX_VALUE;
    long waitingSince = System.nanoTime();
    while (true) {
      OptionalInt unsent = unsent();
      if (unsent.isEmpty()) {
        return false;
      }
      if (unsent.getAsInt() == 0) {
        return true;
      }
      if (unsent.getAsInt() < least) {
        least = unsent.getAsInt();
        waitingSince = System.nanoTime();
      } else if (System.nanoTime() - waitingSince > config.answerTimeout().toNanos()) {
        stuck = true;
        throw new IOException(
            config.socket() + ": Pound has stopped reading from its session socket");
      }
      TimeUnit.MILLISECONDS.sleep(
          1); // Poll, because no event signals that the send queue is empty.
    }
  }

  private OptionalInt unsent() throws IOException, InterruptedException {
    sending.lockInterruptibly();
    try {
      OptionalInt unsent = open ? queue.unsent() : OptionalInt.empty();
      // Check for a hang-up after reading the queue size, because the queue is also empty once
      // Pound has exited.
      if (!open || (queue.await(0) & SocketQueue.HUNG_UP) != 0) {
        throw new IOException(config.socket() + ": the connection to Pound was closed");
      }
      return unsent;
    } finally {
      sending.unlock();
    }
  }

  /**
   * Sends up to three frames, which fit into the socket buffer unless Pound is stalled.
   *
   * @param encoding writes the frames into the given buffer
   * @throws IOException if the connection closed, or the socket buffer stayed full for {@link
   *     PoundLinkConfig#closeTimeout}
   */
  void sendSmall(Consumer<ByteBuffer> encoding) throws IOException {
    sending.lock();
    try {
      encoding.accept(small.clear());
      send(small.flip(), config.closeTimeout(), OnInterrupt.CONTINUE);
    } catch (InterruptedException e) {
      throw new AssertionError("an uninterruptible send was interrupted", e);
    } finally {
      sending.unlock();
    }
  }

  /**
   * Sends control frames unless another thread is sending. The reader thread must not wait for the
   * lock, because the sender may be waiting for Pound while Pound waits for the reader.
   *
   * @return false if another thread is sending
   */
  boolean trySendSmall(Consumer<ByteBuffer> encoding) throws IOException {
    if (!sending.tryLock()) {
      return false;
    }
    try {
      sendSmall(encoding);
      return true;
    } finally {
      sending.unlock();
    }
  }

  /** Sends a ping if nothing was sent within {@code idle}, and returns whether it did. */
  boolean tryPing(Duration idle) throws IOException {
    if (!sending.tryLock()) {
      return false;
    }
    try {
      if (System.nanoTime() - progressNanos < idle.toNanos()) {
        return false;
      }
      sendSmall(to -> FrameEncoder.marker(config.farm(), to));
      pingNanos = progressNanos;
      return true;
    } finally {
      sending.unlock();
    }
  }

  /** Returns whether the last frame sent is a ping that Pound has not read. */
  boolean isPingUnread() {
    if (!sending.tryLock()) {
      return false;
    }
    try {
      return open && pingNanos == progressNanos && queue.unsent().orElse(0) > 0;
    } finally {
      sending.unlock();
    }
  }

  /** How a send reacts if its thread is interrupted before the first byte is written. */
  private enum OnInterrupt {
    THROW,
    CONTINUE
  }
}
