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
final class PoundFrameSender {
  private static final long MAX_QUEUE_POLL_MS = 16;

  private final PoundLinkConfig config;
  private final PoundSocket socket;
  private final int atomicWriteBytes;
  private final SocketQueueInspector queue;
  private final ReentrantLock sendLock = new ReentrantLock();
  private final ByteBuffer controlBuffer = ByteBuffer.allocateDirect(3 * FrameEncoder.MAX_FRAME);
  private volatile boolean open = true;
  private volatile boolean stalled;
  private volatile boolean frameTruncated;
  private volatile long progressNanos = System.nanoTime();

  /**
   * When the last ping was sent. If this equals {@link #progressNanos}, nothing was sent after the
   * ping, so any data left in the send queue means that Pound has not read the ping. Guarded by
   * {@link #sendLock}.
   */
  private long pingNanos = progressNanos - 1;

  PoundFrameSender(PoundLinkConfig config, PoundSocket socket) throws IOException {
    this.config = config;
    this.socket = socket;
    this.atomicWriteBytes = socket.maxAtomicWriteBytes();
    this.queue = socket.newQueueInspectorForSenderThread();
  }

  /** Returns the largest write that the kernel does not split. */
  int maxAtomicWriteBytes() {
    return atomicWriteBytes;
  }

  /** Returns when the socket last accepted data, by {@link System#nanoTime()}. */
  long lastSendProgressNanos() {
    return progressNanos;
  }

  boolean isOpen() {
    return open;
  }

  /**
   * Returns whether Pound appears to have stopped reading. That is the case from a send timeout
   * until ssyncd sees Pound read again.
   */
  boolean hasPoundStoppedReading() {
    return stalled;
  }

  /** Clears the stalled state. Called when Pound has read all sent data. */
  void clearStalledFlag() {
    stalled = false;
  }

  /**
   * Returns whether a send timed out in the middle of a frame. Nothing more may be sent, because
   * Pound would read it as the rest of that frame.
   */
  boolean hasPartiallySentFrame() {
    return frameTruncated;
  }

  /** Stops sending. No data is sent after this method returns. */
  void close() {
    open = false;
    // Acquire and release the lock to wait for any write in progress. Such a write returns within
    // the socket timeout.
    sendLock.lock();
    sendLock.unlock();
  }

  /**
   * Sends complete frames, blocking while the socket buffer is full.
   *
   * @param frames a direct buffer, which is fully consumed
   * @throws IOException if the connection closed, or Pound read nothing for {@link
   *     PoundLinkConfig#answerTimeout}
   */
  void send(ByteBuffer frames) throws IOException, InterruptedException {
    sendLock.lockInterruptibly();
    try {
      send(frames, config.answerTimeout(), InterruptPolicy.THROW);
    } finally {
      sendLock.unlock();
    }
  }

  private void send(ByteBuffer frames, Duration timeout, InterruptPolicy onInterrupt)
      throws IOException, InterruptedException {
    int from = frames.position();
    long waitingSince = System.nanoTime();
    while (frames.hasRemaining()) {
      boolean begun = frames.position() > from;
      if (onInterrupt == InterruptPolicy.THROW && !begun && Thread.interrupted()) {
        throw new InterruptedException();
      }
      if (!open) {
        throw new IOException(config.socket() + ": the connection to Pound was closed");
      }
      if (socket.write(frames) > 0) {
        waitingSince = System.nanoTime();
        progressNanos = waitingSince;
        stalled = false;
      } else if (System.nanoTime() - waitingSince > timeout.toNanos()) {
        stalled = true;
        if (begun) {
          frameTruncated = true;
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
  boolean waitUntilPoundHasReadAllData() throws IOException, InterruptedException {
    int minUnsent = Integer.MAX_VALUE;
    long waitingSince = System.nanoTime();
    while (true) {
      OptionalInt unsent = unsentBytes();
      if (unsent.isEmpty()) {
        return false;
      }
      if (unsent.getAsInt() == 0) {
        return true;
      }
      if (unsent.getAsInt() < minUnsent) {
        minUnsent = unsent.getAsInt();
        waitingSince = System.nanoTime();
      } else if (System.nanoTime() - waitingSince > config.answerTimeout().toNanos()) {
        stalled = true;
        throw new IOException(
            config.socket() + ": Pound has stopped reading from its session socket");
      }
      // Poll, because no event signals that the send queue is empty. Pound needs up to 200 ms for
      // one write, so the interval grows with the wait.
      long waitedMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - waitingSince);
      TimeUnit.MILLISECONDS.sleep(Math.min(MAX_QUEUE_POLL_MS, 1 + waitedMs / 4));
    }
  }

  private OptionalInt unsentBytes() throws IOException, InterruptedException {
    sendLock.lockInterruptibly();
    try {
      OptionalInt unsent = open ? queue.sendQueueBytes() : OptionalInt.empty();
      // The kernel also empties the send queue when Pound exits, which would look as if Pound had
      // read everything. Check that the connection is still open after reading the queue size.
      if (!open || (queue.awaitReadable(0) & SocketQueueInspector.HUNG_UP) != 0) {
        throw new IOException(config.socket() + ": the connection to Pound was closed");
      }
      return unsent;
    } finally {
      sendLock.unlock();
    }
  }

  /**
   * Sends control frames, such as a dump request or a ping. The frames are small, so the call
   * normally does not block as long as Pound keeps reading.
   *
   * @param frameWriter writes at most three frames into the given buffer
   * @throws IOException if the connection closed, or the socket buffer stayed full for {@link
   *     PoundLinkConfig#closeTimeout}
   */
  void sendControlFrames(Consumer<ByteBuffer> frameWriter) throws IOException {
    sendLock.lock();
    try {
      frameWriter.accept(controlBuffer.clear());
      send(controlBuffer.flip(), config.closeTimeout(), InterruptPolicy.CONTINUE);
    } catch (InterruptedException e) {
      throw new AssertionError("an uninterruptible send was interrupted", e);
    } finally {
      sendLock.unlock();
    }
  }

  /**
   * Sends control frames, such as a ping, without waiting for the send lock. The socket reader
   * thread must not wait for that lock, because a sending thread may be waiting for Pound while
   * Pound waits for the reader thread.
   *
   * @return false if nothing was sent because another thread is sending
   */
  boolean trySendControlFrames(Consumer<ByteBuffer> frameWriter) throws IOException {
    if (!sendLock.tryLock()) {
      return false;
    }
    try {
      sendControlFrames(frameWriter);
      return true;
    } finally {
      sendLock.unlock();
    }
  }

  /** Sends a ping if nothing was sent within {@code idle}, and returns whether it did. */
  boolean sendPingIfIdle(Duration idle) throws IOException {
    if (!sendLock.tryLock()) {
      return false;
    }
    try {
      if (System.nanoTime() - progressNanos < idle.toNanos()) {
        return false;
      }
      sendControlFrames(to -> FrameEncoder.marker(config.farm(), to));
      pingNanos = progressNanos;
      return true;
    } finally {
      sendLock.unlock();
    }
  }

  /** Returns whether the last frame sent is a ping that Pound has not read. */
  boolean hasUnreadPing() {
    if (!sendLock.tryLock()) {
      return false;
    }
    try {
      return open && pingNanos == progressNanos && queue.sendQueueBytes().orElse(0) > 0;
    } finally {
      sendLock.unlock();
    }
  }

  /** How a send reacts if its thread is interrupted before the first byte is written. */
  private enum InterruptPolicy {
    THROW,
    CONTINUE
  }
}
