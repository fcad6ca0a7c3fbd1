package io.ssyncd.ctl.client;

import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.nio.channels.SocketChannel;
import java.time.Duration;

/**
 * Closes a socket channel when no data has arrived within the timeout, which unblocks the reading
 * thread.
 */
final class IdleTimeout implements AutoCloseable {
  private final SocketChannel channel;
  private final long timeoutNanos;
  private final Thread thread;
  private volatile long lastActivityNanos = System.nanoTime();
  private volatile boolean expired;

  IdleTimeout(SocketChannel channel, Duration timeout) {
    this.channel = channel;
    this.timeoutNanos = timeout.toNanos();
    this.thread = Threads.newDaemon("patience", this::closeChannelWhenIdle);
    thread.start();
  }

  /** Called whenever data arrives. */
  void reset() {
    lastActivityNanos = System.nanoTime();
  }

  /** Returns whether the idle timeout elapsed and therefore closed the socket channel. */
  boolean hasExpired() {
    return expired;
  }

  private void closeChannelWhenIdle() {
    try {
      long left = timeoutNanos;
      while (left > 0) {
        Thread.sleep(left / 1_000_000, (int) (left % 1_000_000));
        left = timeoutNanos - (System.nanoTime() - lastActivityNanos);
      }
      expired = true;
      channel.close();
    } catch (InterruptedException e) {
      // The interrupt comes from {@code close()}, which cancels the timeout. End the timer thread
      // without closing the socket channel.
    } catch (IOException e) {
      throw new AssertionError("cannot close the control socket after a timeout", e);
    }
  }

  @Override
  public void close() {
    thread.interrupt();
  }
}
