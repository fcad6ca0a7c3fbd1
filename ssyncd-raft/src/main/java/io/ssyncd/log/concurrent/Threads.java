package io.ssyncd.log.concurrent;

import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Creates all of ssyncd's own threads, so that each has a name in thread dumps and log messages.
 *
 * <p>Threads are normally daemon threads, so that one that is blocked in I/O cannot keep the JVM
 * from exiting. A thread inherits its priority from the thread that creates it, and uses the JVM's
 * default handler for uncaught exceptions.
 */
public final class Threads {
  private Threads() {}

  /**
   * Starts a daemon thread directly from the calling thread. The new thread therefore inherits the
   * caller's network namespace, which the nftables code relies on.
   */
  public static void startDaemon(String name, Runnable task) {
    newDaemon(name, task).start();
  }

  /** Returns an unstarted daemon thread, for a caller that starts, interrupts or joins it later. */
  public static Thread newDaemon(String name, Runnable task) {
    Thread thread = newThread(name, task);
    thread.setDaemon(true);
    return thread;
  }

  /**
   * Returns an unstarted thread that inherits the daemon status of the calling thread. Use this
   * method where the daemon status does not matter, as for a shutdown hook or a thread that the
   * caller waits for.
   */
  public static Thread newThread(String name, Runnable task) {
    return new Thread(task, name);
  }

  /** Returns a factory for an executor whose daemon threads all have the same name. */
  public static ThreadFactory daemonFactory(String name) {
    return task -> newDaemon(name, task);
  }

  /** Returns a serial executor whose daemon thread ends after one idle second. */
  public static ThreadPoolExecutor newOnDemandExecutor(String name) {
    return new ThreadPoolExecutor(
        0, 1, 1, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), daemonFactory(name));
  }

  /** Returns a factory of daemon threads named {@code prefix-1}, {@code prefix-2} and so on. */
  public static ThreadFactory numberedDaemonFactory(String prefix) {
    AtomicInteger count = new AtomicInteger();
    return task -> newDaemon(prefix + "-" + count.incrementAndGet(), task);
  }
}
