package io.ssyncd.node.runtime;

import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.internal.HostClock;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.UUID;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The runtime of the JVM's threads and the operating system's clocks. */
final class SystemRuntime implements MemberRuntime {
  static final SystemRuntime INSTANCE = new SystemRuntime();

  private static final String UPTIME = "/proc/uptime";
  private static final long IDLE_THREAD_SECONDS = 5;

  private final RandomGenerator random = new SecureRandom();

  /** Loads the management classes only in a member that measures CPU time. */
  private static final class CpuClock {
    static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();
  }

  private SystemRuntime() {}

  @Override
  public long nanoTime() {
    return System.nanoTime();
  }

  @Override
  public Instant now() {
    return Instant.now();
  }

  @Override
  public long currentTimeMillis() {
    return System.currentTimeMillis();
  }

  @Override
  public long bootId() throws IOException {
    String id = Files.readAllLines(Path.of("/proc/sys/kernel/random/boot_id")).toString();
    // A new container can restart the uptime under the host's ID, and a suspend advances it.
    long uptimeShift = Math.round(uptime().minusNanos(System.nanoTime()).toMillis() / 2000.0);
    byte[] identity = (id + uptimeShift).getBytes(StandardCharsets.UTF_8);
    return UUID.nameUUIDFromBytes(identity).getLeastSignificantBits();
  }

  /** The first field of the file always has two decimals. */
  @Override
  public Duration uptime() throws IOException {
    byte[] start = new byte[32];
    String line;
    try (InputStream in = new FileInputStream(UPTIME)) {
      line = new String(start, 0, in.read(start), StandardCharsets.US_ASCII);
    }
    return Duration.ofMillis(
        10 * Long.parseLong(line.substring(0, line.indexOf(' ')).replace(".", "")));
  }

  @Override
  public HostClock hostClock() {
    return HostClock.system();
  }

  @Override
  public long threadCpuNanos() {
    ThreadMXBean threads = CpuClock.THREADS;
    long nanos = threads.isCurrentThreadCpuTimeSupported() ? threads.getCurrentThreadCpuTime() : -1;
    return nanos < 0 ? System.nanoTime() : nanos;
  }

  @Override
  public RandomGenerator random() {
    return random;
  }

  @Override
  public UUID newId() {
    return UUID.randomUUID();
  }

  @Override
  public NodeLoop newLoop(String threadName) {
    return new ThreadLoop(threadName);
  }

  @Override
  public ExecutorService newPool(String threadName, int maxThreads, int maxQueued) {
    // A pool starts all its core threads before it reuses one, and others only if its queue is
    // full.
    ThreadPoolExecutor pool =
        new ThreadPoolExecutor(
            maxQueued == 0 ? 0 : maxThreads,
            maxThreads,
            IDLE_THREAD_SECONDS,
            TimeUnit.SECONDS,
            maxQueued == 0 ? new SynchronousQueue<>() : new ArrayBlockingQueue<>(maxQueued),
            maxThreads == 1
                ? Threads.daemonFactory(threadName)
                : Threads.numberedDaemonFactory(threadName));
    pool.allowCoreThreadTimeOut(true);
    return pool;
  }

  @Override
  public Lock newLock() {
    return new ReentrantLock(/* fair= */ true);
  }

  @Override
  public Worker start(String threadName, Runnable task) {
    record Started(Thread thread, CompletableFuture<Void> ended) implements Worker {
      @Override
      public void interrupt() {
        thread.interrupt();
      }
    }
    CompletableFuture<Void> ended = new CompletableFuture<>();
    Thread thread =
        Threads.newDaemon(
            threadName,
            () -> {
              try {
                task.run();
              } finally {
                ended.complete(null);
              }
            });
    thread.start();
    return new Started(thread, ended);
  }

  @Override
  public <T extends @Nullable Object> CompletableFuture<T> orTimeout(
      CompletableFuture<T> future, Duration timeout) {
    return future.orTimeout(nanos(timeout), TimeUnit.NANOSECONDS);
  }

  @Override
  public <T extends @Nullable Object> CompletableFuture<T> completeOnTimeout(
      CompletableFuture<T> future, @Nullable T value, Duration timeout) {
    return future.completeOnTimeout(value, nanos(timeout), TimeUnit.NANOSECONDS);
  }

  @Override
  public void sleep(Duration duration) throws InterruptedException {
    TimeUnit.NANOSECONDS.sleep(nanos(duration));
  }

  @Override
  public <T extends @Nullable Object> T await(CompletableFuture<T> future)
      throws InterruptedException, ExecutionException {
    return future.get();
  }

  @Override
  public <T extends @Nullable Object> T await(CompletableFuture<T> future, Duration timeout)
      throws InterruptedException, ExecutionException, TimeoutException {
    return future.get(nanos(timeout), TimeUnit.NANOSECONDS);
  }

  @Override
  public <T extends @Nullable Object> T join(CompletableFuture<T> future) {
    return future.join();
  }

  @Override
  public void waitOn(Object monitor, Duration timeout) throws InterruptedException {
    TimeUnit.NANOSECONDS.timedWait(monitor, nanos(timeout));
  }

  @Override
  @SuppressWarnings("WaitNotInLoop") // The caller has the loop.
  public void waitOn(Object monitor) throws InterruptedException {
    monitor.wait();
  }

  @Override
  public void wakeAll(Object monitor) {
    monitor.notifyAll();
  }

  /** Saturates, whereas {@link Duration#toNanos} throws for a timeout that means "forever". */
  private static long nanos(Duration duration) {
    return TimeUnit.NANOSECONDS.convert(duration);
  }

  private static final class ThreadLoop extends NodeLoop {
    private final ScheduledThreadPoolExecutor executor;

    ThreadLoop(String threadName) {
      super(System::nanoTime);
      executor = new ScheduledThreadPoolExecutor(1, Threads.daemonFactory(threadName));
      executor.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
      executor.setRemoveOnCancelPolicy(true);
    }

    @Override
    protected Timer enqueue(Duration delay, Runnable task) {
      Future<?> timer = executor.schedule(task, nanos(delay), TimeUnit.NANOSECONDS);
      return () -> timer.cancel(false);
    }

    @Override
    public void close() {
      executor.shutdown();
    }

    @Override
    public boolean awaitTermination(Duration timeout) {
      try {
        return executor.awaitTermination(nanos(timeout), TimeUnit.NANOSECONDS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return false;
      }
    }
  }
}
