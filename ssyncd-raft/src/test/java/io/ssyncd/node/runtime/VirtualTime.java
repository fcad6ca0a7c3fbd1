package io.ssyncd.node.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.LifecycleMethodExecutionExceptionHandler;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.opentest4j.TestAbortedException;

/**
 * Gives each test a {@link Simulator}, and adds the seed to the message of a failure. Declare it as
 * an instance field with {@code @RegisterExtension}. {@code -Dssyncd.seed=N} repeats a run.
 *
 * <p>Simulated code runs only while the test waits. A condition is checked whenever all simulated
 * threads wait, so it sees every state that outlasts one chain of tasks. Conditions run on the
 * test's thread, so they may block and may change the simulation.
 */
public final class VirtualTime
    implements AfterEachCallback,
        TestExecutionExceptionHandler,
        LifecycleMethodExecutionExceptionHandler {
  /** The virtual time after which a wait fails. */
  public static final Duration TIMEOUT = Duration.ofSeconds(30);

  static final long SEED = Long.getLong("ssyncd.seed", System.nanoTime());

  private static final Duration MAX_CHECK_INTERVAL = Duration.ofSeconds(1);

  private final Simulator simulator = new Simulator(SEED);
  private final SimulatedRuntime runtime = simulator.newProcess("test");

  public Simulator simulator() {
    return simulator;
  }

  /** Returns the runtime for the test itself and for components that belong to no member. */
  public SimulatedRuntime runtime() {
    return runtime;
  }

  public void runFor(Duration duration) {
    simulator.runFor(duration);
  }

  /** Runs the tasks that are due and the tasks that they start, until all threads wait. */
  public void runUntilIdle() {
    assertThat(simulator.runUntil(TIMEOUT, this::isIdle)).as("all threads wait").isTrue();
  }

  public void awaitThat(Callable<Boolean> condition) {
    if (!poll(TIMEOUT, condition)) {
      throw new AssertionError("The condition did not hold within " + TIMEOUT + ".");
    }
  }

  /** Returns the first value that matches. */
  public <T> T awaitValue(Callable<T> source, Predicate<? super T> expected) {
    AtomicReference<T> last = new AtomicReference<>();
    awaitAsserted(
        () -> {
          last.set(source.call());
          assertThat(last.get()).matches(expected);
        });
    return last.get();
  }

  /** Repeats assertions until they pass. After the timeout, it throws their last failure. */
  public void awaitAsserted(ThrowingCallable assertions) {
    AtomicReference<AssertionError> last = new AtomicReference<>();
    Callable<Boolean> passes =
        () -> {
          try {
            assertions.call();
            return true;
          } catch (AssertionError e) {
            last.set(e);
            return false;
          } catch (Throwable e) {
            throw new ExecutionException(e);
          }
        };
    if (!poll(TIMEOUT, passes)) {
      throw last.get();
    }
  }

  /** Asserts that a condition holds now and throughout the given time. */
  public void assertHoldsFor(Duration duration, Callable<Boolean> condition) {
    long began = simulator.nanos();
    if (poll(duration, () -> !condition.call())) {
      throw new AssertionError(
          "The condition held only for " + Duration.ofNanos(simulator.nanos() - began) + ".");
    }
  }

  /** Waits like {@link CompletableFuture#get}, which itself would stop the simulation. */
  public <T> T await(CompletableFuture<T> future)
      throws InterruptedException, ExecutionException, TimeoutException {
    return runtime.await(future, TIMEOUT);
  }

  /** Returns the future as soon as it has succeeded or failed. */
  public <T> CompletableFuture<T> awaitDone(CompletableFuture<T> future) {
    assertThat(simulator.runUntil(TIMEOUT, future::isDone)).as("the future is done").isTrue();
    return future;
  }

  private boolean poll(Duration timeout, Callable<Boolean> condition) {
    long end = simulator.nanos() + timeout.toNanos();
    runUntilIdle();
    while (!check(condition)) {
      long left = end - simulator.nanos();
      if (left <= 0) {
        return false;
      }
      long before = simulator.eventCount();
      simulator.runUntil(
          Duration.ofNanos(Math.min(left, MAX_CHECK_INTERVAL.toNanos())),
          () -> simulator.eventCount() > before && isIdle());
      // The interval can end within a chain of tasks.
      runUntilIdle();
    }
    return true;
  }

  private static boolean check(Callable<Boolean> condition) {
    try {
      return condition.call();
    } catch (Exception e) {
      throw new AssertionError("The condition threw " + e, e);
    }
  }

  private boolean isIdle() {
    return simulator.nanosUntilNextEvent() > SimulatedRuntime.MAX_WAKE_UP_NANOS;
  }

  @Override
  public void afterEach(ExtensionContext context) {
    simulator.close();
  }

  @Override
  public void handleTestExecutionException(ExtensionContext context, Throwable failure)
      throws Throwable {
    throw withSeed(failure);
  }

  @Override
  public void handleBeforeEachMethodExecutionException(ExtensionContext context, Throwable failure)
      throws Throwable {
    throw withSeed(failure);
  }

  @Override
  public void handleAfterEachMethodExecutionException(ExtensionContext context, Throwable failure)
      throws Throwable {
    throw withSeed(failure);
  }

  private Throwable withSeed(Throwable failure) {
    if (failure instanceof TestAbortedException) {
      return failure;
    }
    return new AssertionError(
        "-Dssyncd.seed=%d, at virtual time %s: %s"
            .formatted(SEED, Duration.ofNanos(simulator.nanos()), failure),
        failure);
  }
}
