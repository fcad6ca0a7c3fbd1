package io.ssyncd.node.runtime;

import io.ssyncd.node.internal.HostClock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.UUID;
import java.util.concurrent.AbstractExecutorService;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.Lock;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * One process in a {@link Simulator}, which a test can pause or kill.
 *
 * <p>A model must call into a process through {@link #after} or one of its loops. A direct call
 * would run the code of a paused or dead process, and so would completing one of its futures.
 */
public final class SimulatedRuntime implements MemberRuntime {
  /** The true wall-clock time at which every simulation starts. */
  public static final Instant START = Instant.parse("2030-01-01T00:00:00Z");

  /**
   * A thread wakes after a random delay up to this limit, so seeds differ in the order of tasks.
   */
  static final int MAX_WAKE_UP_NANOS = 200_000;

  private static final long START_MS = START.toEpochMilli();

  private final Simulator simulator;
  private final String name;
  private final Random random;
  private final long originNanos;
  private final Map<Object, List<Simulator.Wait>> waitsByMonitor = new IdentityHashMap<>();
  private final List<Simulator.Event> deferred = new ArrayList<>();

  private @Nullable HostClock hostClock;
  private long clockErrorMs;
  private long cpuNanos;
  private long bootId = 1;
  private boolean paused;
  private boolean killed;

  SimulatedRuntime(Simulator simulator, String name) {
    this.simulator = simulator;
    this.name = name;
    this.random = new Random(simulator.random().nextLong());
    // System.nanoTime may be negative, so zero must not pass for "long ago".
    this.originNanos = random.nextLong(-TimeUnit.DAYS.toNanos(100), TimeUnit.DAYS.toNanos(100));
  }

  public String name() {
    return name;
  }

  public Simulator simulator() {
    return simulator;
  }

  /** Steps the wall clock. A step before the clock's first use is not detected, as after a boot. */
  public void stepClock(Duration step) {
    clockErrorMs += step.toMillis();
  }

  public long clockErrorMs() {
    return clockErrorMs;
  }

  /** Stops all threads, like SIGSTOP. The clocks keep running. */
  public void pause() {
    paused = true;
  }

  public void resume() {
    paused = false;
    deferred.forEach(Simulator.Event::requeue);
    deferred.clear();
  }

  /** Ends the process without running any more of its code, like SIGKILL. */
  public void kill() {
    killed = true;
  }

  public boolean isRunning() {
    return !killed && !paused;
  }

  /** Runs a task in this process. An exception from the task fails the test. */
  public NodeLoop.Timer after(Duration delay, Runnable task) {
    return simulator.schedule(this, nanos(delay), task, null);
  }

  /** Returns whether a due event may run now. It keeps the events of a paused process. */
  boolean admit(Simulator.Event event) {
    if (paused && !killed) {
      deferred.add(event);
    }
    return isRunning();
  }

  @Override
  public long nanoTime() {
    return originNanos + simulator.nanos();
  }

  @Override
  public Instant now() {
    return Instant.ofEpochMilli(currentTimeMillis());
  }

  @Override
  public long currentTimeMillis() {
    return START_MS + simulator.nanos() / 1_000_000 + clockErrorMs;
  }

  public void setBootId(long id) {
    bootId = id;
  }

  @Override
  public long bootId() {
    return bootId;
  }

  @Override
  public Duration uptime() {
    return Duration.ofHours(1).plusNanos(simulator.nanos());
  }

  @Override
  public HostClock hostClock() {
    if (hostClock == null) {
      hostClock = new HostClock(this::currentTimeMillis, this::nanoTime);
    }
    return hostClock;
  }

  /** Advances the CPU clock, which all threads of this process share, but not the virtual time. */
  public void useCpuTime(Duration duration) {
    cpuNanos += nanos(duration);
  }

  /** Simulated work takes no CPU time, unless a model calls {@link #useCpuTime}. */
  @Override
  public long threadCpuNanos() {
    return cpuNanos;
  }

  @Override
  public RandomGenerator random() {
    return random;
  }

  /** Sets the bits of a version 4 UUID, because other versions have a meaning in the log. */
  @Override
  public UUID newId() {
    return new UUID(
        (random.nextLong() & ~0xf000L) | 0x4000L, (random.nextLong() >>> 2) | Long.MIN_VALUE);
  }

  @Override
  public NodeLoop newLoop(String threadName) {
    Pool thread = new Pool(1, Integer.MAX_VALUE);

    return new NodeLoop(this::nanoTime) {
      @Override
      protected Timer enqueue(Duration delay, Runnable task) {
        return thread.schedule(delay, task);
      }

      @Override
      public void close() {
        thread.shutdown();
      }

      @Override
      public boolean awaitTermination(Duration timeout) {
        try {
          return thread.awaitTermination(nanos(timeout), TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
          return false;
        }
      }
    };
  }

  @Override
  public ExecutorService newPool(String threadName, int maxThreads, int maxQueued) {
    return new Pool(maxThreads, maxQueued);
  }

  @Override
  public Lock newLock() {
    return new SimulatedLock(simulator);
  }

  @Override
  public Worker start(String threadName, Runnable task) {
    var worker =
        new Worker() {
          final CompletableFuture<Void> ended = new CompletableFuture<>();
          @Nullable Thread carrier;
          boolean interruptedBeforeStart;

          void run() {
            carrier = Thread.currentThread();
            if (interruptedBeforeStart) {
              carrier.interrupt();
            }
            try {
              task.run();
            } finally {
              ended.complete(null);
            }
          }

          @Override
          public void interrupt() {
            if (carrier == null) {
              interruptedBeforeStart = true;
            } else if (!ended.isDone()) {
              carrier.interrupt();
            }
          }

          @Override
          public CompletableFuture<Void> ended() {
            return ended;
          }
        };
    afterWakeUp(() -> worker.run());
    return worker;
  }

  @Override
  public <T> CompletableFuture<T> orTimeout(CompletableFuture<T> future, Duration timeout) {
    return unlessDone(future, timeout, () -> future.completeExceptionally(new TimeoutException()));
  }

  @Override
  public <T> CompletableFuture<T> completeOnTimeout(
      CompletableFuture<T> future, T value, Duration timeout) {
    return unlessDone(future, timeout, () -> future.complete(value));
  }

  private <T> CompletableFuture<T> unlessDone(
      CompletableFuture<T> future, Duration timeout, Runnable task) {
    NodeLoop.Timer timer = after(timeout, task);
    var unused = future.whenComplete((value, error) -> timer.cancel());
    return future;
  }

  @Override
  public void sleep(Duration duration) throws InterruptedException {
    blockInterruptibly(simulator.newWait(null, /* interruptible= */ true), nanos(duration));
  }

  @Override
  public <T> T await(CompletableFuture<T> future) throws InterruptedException, ExecutionException {
    if (!future.isDone()) {
      blockInterruptibly(waitFor(future, /* interruptible= */ true), Simulator.FOREVER);
    }
    return future.get();
  }

  @Override
  public <T> T await(CompletableFuture<T> future, Duration timeout)
      throws InterruptedException, ExecutionException, TimeoutException {
    if (!future.isDone() && nanos(timeout) > 0) {
      blockInterruptibly(waitFor(future, /* interruptible= */ true), nanos(timeout));
    }
    return future.get(0, TimeUnit.NANOSECONDS);
  }

  @Override
  public <T> T join(CompletableFuture<T> future) {
    if (!future.isDone()) {
      waitFor(future, /* interruptible= */ false).block(Simulator.FOREVER);
    }
    return future.join();
  }

  private Simulator.Wait waitFor(CompletableFuture<?> future, boolean interruptible) {
    Simulator.Wait wait = simulator.newWait(null, interruptible);
    var unused = future.whenComplete((value, error) -> wait.wake());
    return wait;
  }

  @Override
  public void waitOn(Object monitor, Duration timeout) throws InterruptedException {
    if (nanos(timeout) > 0) {
      waitOn(monitor, nanos(timeout));
    }
  }

  @Override
  public void waitOn(Object monitor) throws InterruptedException {
    waitOn(monitor, Simulator.FOREVER);
  }

  private void waitOn(Object monitor, long timeoutNanos) throws InterruptedException {
    Simulator.Wait wait = simulator.newWait(monitor, /* interruptible= */ true);
    List<Simulator.Wait> waits =
        waitsByMonitor.computeIfAbsent(monitor, unused -> new ArrayList<>());
    waits.add(wait);
    try {
      blockInterruptibly(wait, timeoutNanos);
    } finally {
      waits.remove(wait);
    }
  }

  @Override
  public void wakeAll(Object monitor) {
    if (!Thread.holdsLock(monitor)) {
      throw new IllegalMonitorStateException();
    }
    waitsByMonitor.getOrDefault(monitor, List.of()).forEach(Simulator.Wait::wake);
  }

  private static void blockInterruptibly(Simulator.Wait wait, long timeoutNanos)
      throws InterruptedException {
    if (!Thread.currentThread().isInterrupted()) {
      wait.block(timeoutNanos);
    }
    if (Thread.interrupted()) {
      wait.abandon();
      throw new InterruptedException();
    }
  }

  private void afterWakeUp(Runnable task) {
    simulator.schedule(this, 1 + random.nextInt(MAX_WAKE_UP_NANOS), task, null);
  }

  private static long nanos(Duration duration) {
    return TimeUnit.NANOSECONDS.convert(duration);
  }

  /** Starts tasks in submission order. A blocked task occupies one of the threads. */
  private final class Pool extends AbstractExecutorService {
    private final int maxThreads;
    private final int maxQueued;
    private final Queue<Runnable> queued = new ArrayDeque<>();
    private final List<Thread> busy = new ArrayList<>();
    private final CompletableFuture<Void> terminated = new CompletableFuture<>();
    private boolean shutDown;

    Pool(int maxThreads, int maxQueued) {
      this.maxThreads = maxThreads;
      this.maxQueued = maxQueued;
    }

    @Override
    public void execute(Runnable task) {
      if (shutDown || queued.size() + busy.size() >= (long) maxThreads + maxQueued) {
        throw new RejectedExecutionException(shutDown ? "shut down" : "full");
      }
      queued.add(task);
      afterWakeUp(this::runNext);
    }

    NodeLoop.Timer schedule(Duration delay, Runnable task) {
      if (shutDown) {
        throw new RejectedExecutionException("shut down");
      }
      var timer =
          new Runnable() {
            boolean cancelled;

            @Override
            public void run() {
              if (!cancelled) {
                task.run();
              }
            }
          };
      if (nanos(delay) <= 0) {
        execute(timer);
      } else {
        after(
            delay,
            () -> {
              if (!shutDown) {
                queued.add(timer);
                runNext();
              }
            });
      }
      return () -> timer.cancelled = true;
    }

    private void runNext() {
      if (busy.size() == maxThreads || queued.isEmpty()) {
        return;
      }
      long began = simulator.eventCount();
      busy.add(Thread.currentThread());
      try {
        queued.remove().run();
      } finally {
        busy.remove(Thread.currentThread());
      }
      // Tasks whose events came while this one was blocked have no event left.
      if (simulator.eventCount() != began) {
        queued.forEach(unused -> afterWakeUp(this::runNext));
      }
      checkTermination();
    }

    private void checkTermination() {
      if (shutDown && queued.isEmpty() && busy.isEmpty()) {
        terminated.complete(null);
      }
    }

    @Override
    public void shutdown() {
      shutDown = true;
      checkTermination();
    }

    @Override
    public List<Runnable> shutdownNow() {
      List<Runnable> dropped = List.copyOf(queued);
      queued.clear();
      shutdown();
      busy.forEach(Thread::interrupt);
      return dropped;
    }

    @Override
    public boolean isShutdown() {
      return shutDown;
    }

    @Override
    public boolean isTerminated() {
      return terminated.isDone();
    }

    @Override
    public boolean awaitTermination(long timeout, TimeUnit unit) throws InterruptedException {
      if (!isTerminated()) {
        blockInterruptibly(waitFor(terminated, /* interruptible= */ true), unit.toNanos(timeout));
      }
      return isTerminated();
    }
  }
}
