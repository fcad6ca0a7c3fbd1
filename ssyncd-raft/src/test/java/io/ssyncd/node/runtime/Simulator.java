package io.ssyncd.node.runtime;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs events in the order of a virtual clock. One seed always gives the same order.
 *
 * <p>Exactly one thread runs at a time, so simulated code needs no locks. The test's thread runs
 * until it waits, in {@link #runFor}, {@link #runUntil} or a blocking method of a {@link
 * SimulatedRuntime}. A carrier thread then runs the events. If an event blocks, it keeps its
 * carrier, and another carrier continues. Events that do not block therefore cost no thread switch.
 *
 * <p>The limits of the method: an event takes no virtual time, and is never preempted. The
 * simulator therefore finds faults in the order of tasks and messages, but no data races.
 */
public final class Simulator implements AutoCloseable {
  static final long FOREVER = Long.MAX_VALUE;

  /** The real time after which a thread that waits for a lock counts as deadlocked. */
  private static final long DEADLOCK_SECONDS = 20;

  /** The virtual time after which an unlimited wait of the test's thread fails. */
  private static final Duration MAX_TEST_WAIT = Duration.ofMinutes(30);

  private final Random random;
  private final PriorityQueue<Event> events = new PriorityQueue<>();
  private final List<Carrier> carriers = new ArrayList<>();
  private final Deque<Carrier> idleCarriers = new ArrayDeque<>();
  private long nanos;
  private long sequence;
  private volatile long eventCount;
  private volatile boolean closed;

  /** The process whose code runs now; null while the test or a model runs. */
  private @Nullable SimulatedRuntime running;

  private @Nullable Wait testWait;
  private @Nullable BooleanSupplier testCondition;
  private @Nullable Throwable failure;

  public Simulator(long seed) {
    this.random = new Random(seed);
  }

  /** Returns the source of all random decisions, including those of the models. */
  public Random random() {
    return random;
  }

  /** Returns the virtual time since the start of the simulation. */
  public long nanos() {
    return nanos;
  }

  public long eventCount() {
    return eventCount;
  }

  long nanosUntilNextEvent() {
    return events.isEmpty() ? FOREVER : events.element().dueNanos - nanos;
  }

  /** Creates a process whose monotonic clock has a random origin. */
  public SimulatedRuntime newProcess(String name) {
    return new SimulatedRuntime(this, name);
  }

  /** Returns the process whose code the calling thread runs, or null. */
  public static @Nullable SimulatedRuntime currentProcess() {
    return Thread.currentThread() instanceof Carrier carrier ? carrier.simulator().running : null;
  }

  /** Schedules an event of a model. An exception from it fails the test. */
  public NodeLoop.Timer after(Duration delay, Runnable task) {
    return schedule(null, TimeUnit.NANOSECONDS.convert(delay), task, null);
  }

  public void runFor(Duration duration) {
    runUntil(duration, () -> false);
  }

  /**
   * Runs events until a condition holds, and returns false if the timeout passes first. The
   * condition is checked after each event, and must not block. Only the test's thread may call
   * this.
   */
  public boolean runUntil(Duration timeout, BooleanSupplier condition) {
    if (Thread.currentThread() instanceof Carrier) {
      throw new IllegalStateException("An event cannot run the simulator.");
    }
    if (!condition.getAsBoolean()) {
      testCondition = condition;
      newWait(null, /* interruptible= */ false).block(TimeUnit.NANOSECONDS.convert(timeout));
    }
    return condition.getAsBoolean();
  }

  /** Ends the carrier threads. Blocked events end with {@link Terminated}. */
  @Override
  public void close() {
    closed = true;
    for (Carrier carrier : carriers) {
      carrier.end();
    }
  }

  /** Unwinds a blocked event when the simulator closes. */
  static final class Terminated extends Error {
    Terminated() {
      super("The simulation has ended.", null, false, false);
    }
  }

  /** Returns whether the calling thread only unwinds an event of a closed simulator. */
  public static boolean isUnwinding() {
    return Thread.currentThread() instanceof Carrier carrier && carrier.simulator().closed;
  }

  /** Either runs a task, or returns control to a blocked thread. */
  final class Event implements Comparable<Event>, NodeLoop.Timer {
    private final @Nullable SimulatedRuntime process;
    private final @Nullable Wait resumes;
    private final long number = sequence++;
    private @Nullable Runnable task;
    private long dueNanos;
    private boolean cancelled;

    private Event(
        @Nullable SimulatedRuntime process, @Nullable Runnable task, @Nullable Wait resumes) {
      this.process = process;
      this.task = task;
      this.resumes = resumes;
    }

    /** Queues the event again after its process was paused, with its original rank. */
    void requeue() {
      events.add(this);
    }

    @Override
    public void cancel() {
      cancelled = true;
      task = null;
    }

    @Override
    public int compareTo(Event other) {
      int byTime = Long.compare(dueNanos, other.dueNanos);
      return byTime != 0 ? byTime : Long.compare(number, other.number);
    }
  }

  Event schedule(
      @Nullable SimulatedRuntime process,
      long delayNanos,
      @Nullable Runnable task,
      @Nullable Wait resumes) {
    Event event = new Event(process, task, resumes);
    if (delayNanos < FOREVER - nanos && !closed) {
      event.dueNanos = nanos + Math.max(0, delayNanos);
      events.add(event);
    }
    return event;
  }

  Wait newWait(@Nullable Object monitor, boolean interruptible) {
    return new Wait(monitor, interruptible);
  }

  /** One blocking call of the current thread. */
  final class Wait {
    private final @Nullable Carrier carrier =
        Thread.currentThread() instanceof Carrier current ? current : null;
    private final @Nullable SimulatedRuntime process = running;
    private final Semaphore turn = new Semaphore(0);
    private final @Nullable Object monitor;
    private final boolean interruptible;
    private boolean woken;

    private Wait(@Nullable Object monitor, boolean interruptible) {
      this.monitor = monitor;
      this.interruptible = interruptible;
    }

    /** Lets the thread continue in a later event. Further calls do nothing. */
    void wake() {
      if (!woken) {
        woken = true;
        schedule(process, 0, null, this);
      }
    }

    /** Ensures that a wait which never began does not resume its thread. */
    void abandon() {
      woken = true;
    }

    /** Runs other events until {@link #wake}, an interrupt or the timeout. */
    void block(long timeoutNanos) {
      if (closed) {
        throw new Terminated();
      }
      Event timeout;
      if (carrier != null) {
        carrier.blockedIn = this;
        timeout = schedule(process, timeoutNanos, this::wake, null);
      } else {
        testWait = this;
        timeout =
            timeoutNanos == FOREVER
                ? schedule(null, MAX_TEST_WAIT.toNanos(), Simulator::failEndlessWait, null)
                : schedule(null, timeoutNanos, this::wake, null);
      }
      continueOnIdleCarrier();
      awaitTurn();
      if (closed) {
        throw new Terminated();
      }
      timeout.cancel();
      woken = true;
      running = process;
      if (carrier != null) {
        carrier.afterWait();
      } else {
        afterTestWait();
      }
    }

    private void grantTurn() {
      turn.release();
      if (monitor != null) {
        synchronized (monitor) {
          monitor.notifyAll();
        }
      }
    }

    private void awaitTurn() {
      boolean interrupted = Thread.interrupted();
      long eventsBefore = -1;
      while (true) {
        try {
          if (tryTakeTurn()) {
            break;
          }
        } catch (InterruptedException e) {
          if (carrier == null) {
            throw new AssertionError("The test was interrupted." + describeRunningThreads(), e);
          }
          interrupted = true;
        }
        if (carrier == null && eventCount == eventsBefore && isAnyCarrierBlockedOnALock()) {
          throw new AssertionError(
              "An event needs a lock that a blocked thread holds." + describeRunningThreads());
        }
        eventsBefore = eventCount;
      }
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }

    private boolean tryTakeTurn() throws InterruptedException {
      if (monitor == null) {
        return turn.tryAcquire(DEADLOCK_SECONDS / 2, TimeUnit.SECONDS);
      }
      while (!turn.tryAcquire()) {
        monitor.wait();
      }
      return true;
    }
  }

  private static void failEndlessWait() {
    throw new AssertionError("The test's thread has been blocked for " + MAX_TEST_WAIT + ".");
  }

  private void afterTestWait() {
    testWait = null;
    testCondition = null;
    Throwable failed = failure;
    failure = null;
    if (failed != null) {
      throw new AssertionError(failed.getMessage(), failed);
    }
  }

  private void continueOnIdleCarrier() {
    Carrier next = idleCarriers.poll();
    if (next != null) {
      next.turn.release();
    } else {
      next = new Carrier();
      carriers.add(next);
      next.start();
    }
  }

  /** Runs events until a blocked thread is due, and returns its wait. */
  private Wait runEvents() {
    try {
      while (!closed) {
        running = null;
        if (testCondition != null && testCondition.getAsBoolean()) {
          return testWait;
        }
        // The test's wait always has a timeout in the queue.
        Event event = events.remove();
        if (event.cancelled || (event.process != null && !event.process.admit(event))) {
          continue;
        }
        nanos = Math.max(nanos, event.dueNanos);
        countEvent();
        if (event.resumes == null) {
          running = event.process;
          event.task.run();
          boolean unused = Thread.interrupted();
        } else if (event.resumes.carrier != null || event.resumes.equals(testWait)) {
          return event.resumes;
        }
      }
    } catch (RuntimeException | Error e) {
      failure = e;
    }
    return testWait;
  }

  @SuppressWarnings("NonAtomicVolatileUpdate") // Only one thread runs at a time.
  private void countEvent() {
    eventCount++;
  }

  private boolean isAnyCarrierBlockedOnALock() {
    return List.copyOf(carriers).stream()
        .anyMatch(
            carrier ->
                carrier.blockedIn == null
                    && !carrier.idle
                    && carrier.getState() != Thread.State.RUNNABLE);
  }

  private String describeRunningThreads() {
    return List.copyOf(carriers).stream()
        .filter(carrier -> !carrier.idle)
        .map(
            carrier ->
                Arrays.stream(carrier.getStackTrace())
                    .map(frame -> "\n\tat " + frame)
                    .collect(Collectors.joining("", "\n" + carrier.getState(), "")))
        .collect(Collectors.joining());
  }

  /** A real thread that runs events. An interrupt reaches it in the order of the events. */
  private final class Carrier extends Thread {
    private final Semaphore turn = new Semaphore(0);
    private volatile @Nullable Wait blockedIn;
    private volatile boolean idle;
    private boolean interruptPending;

    Carrier() {
      super("simulator");
      setDaemon(true);
    }

    Simulator simulator() {
      return Simulator.this;
    }

    @Override
    public void run() {
      while (true) {
        Wait next = runEvents();
        if (closed) {
          return;
        }
        idle = true;
        idleCarriers.push(this);
        next.grantTurn();
        turn.acquireUninterruptibly();
        idle = false;
      }
    }

    @Override
    public void interrupt() {
      Wait wait = blockedIn;
      if (wait == null || equals(Thread.currentThread())) {
        super.interrupt();
      } else {
        interruptPending = true;
        if (wait.interruptible) {
          wait.wake();
        }
      }
    }

    void afterWait() {
      blockedIn = null;
      if (interruptPending) {
        interruptPending = false;
        super.interrupt();
      }
    }

    /** Waits for the thread, so that the cleanup code of two events never runs at once. */
    void end() {
      turn.release();
      Wait wait = blockedIn;
      if (wait != null) {
        wait.grantTurn();
      }
      try {
        join(TimeUnit.SECONDS.toMillis(DEADLOCK_SECONDS));
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
