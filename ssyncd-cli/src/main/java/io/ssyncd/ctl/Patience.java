package io.ssyncd.ctl;

import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.nio.channels.SocketChannel;
import java.time.Duration;

/**
 * Closes a socket channel when no data has arrived within the timeout, which unblocks the reading
 * thread.
 */
final class Patience implements AutoCloseable {
  private final SocketChannel channel;
  private final long mostNanos;
  private final Thread thread;
  private volatile long heardNanos = System.nanoTime();
  private volatile boolean over;

  Patience(SocketChannel channel, Duration most) {
    this.channel = channel;
    this.mostNanos = most.toNanos();
    this.thread = Threads.newDaemon("patience", this::watch);
    thread.start();
  }

  /** Restarts the timeout. Called whenever data arrives. */
  void heard() {
    heardNanos = System.nanoTime();
  }

  /** Returns whether this timeout closed the channel. */
  boolean isOver() {
    return over;
  }

  private void watch() {
    try {
      long left = mostNanos;
      while (left > 0) {
        Thread.sleep(left / 1_000_000, (int) (left % 1_000_000));
        left = mostNanos - (System.nanoTime() - heardNanos);
      }
      over = true;
      channel.close();
    } catch (InterruptedException e) {
      // The timeout was cancelled before it expired.
    } catch (IOException e) {
      throw new AssertionError("cannot close the control socket after a timeout", e);
    }
  }

  @Override
  public void close() {
    thread.interrupt();
  }
}
