package io.ssyncd.node.runtime;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** Checks that the simulated runtime behaves like the real one. */
class RuntimeContractTest {
  private static final Duration SHORT = Duration.ofMillis(5);
  private static final Duration LONG = Duration.ofSeconds(30);

  abstract static class Contract {
    final List<String> events = new CopyOnWriteArrayList<>();
    final CompletableFuture<Void> release = new CompletableFuture<>();

    abstract MemberRuntime runtime();

    @Test
    void blockedTaskDelaysTheLaterTasksOfItsLoop() throws Exception {
      NodeLoop loop = runtime().newLoop("ssyncd-test");
      loop.execute(() -> addAfterRelease("first"));
      loop.execute(() -> events.add("second"));
      loop.schedule(Duration.ZERO, () -> events.add("cancelled")).cancel();
      loop.schedule(LONG, () -> events.add("timer"));
      loop.close();
      loop.execute(() -> events.add("too late"));

      assertThat(loop.awaitTermination(SHORT)).isFalse();
      release.complete(null);
      assertThat(loop.awaitTermination(LONG)).isTrue();
      assertThat(events).containsExactly("first", "second");
    }

    @Test
    void repeatingTaskKeepsRunningAfterAnError() throws Exception {
      AtomicInteger runs = new AtomicInteger();
      try (NodeLoop loop = runtime().newLoop("ssyncd-test")) {
        loop.scheduleRepeating(
            SHORT,
            () -> {
              if (runs.incrementAndGet() == 3) {
                release.complete(null);
              }
              throw new AssertionError("for the test");
            });
        runtime().await(release, LONG);
      }
      assertThat(runs).hasValueGreaterThanOrEqualTo(3);
    }

    @Test
    void lockMayBeHeldWhileItsOwnerBlocks() throws Exception {
      Lock lock = runtime().newLock();
      lock.lock();
      MemberRuntime.Worker other;
      try {
        other =
            startWaiting(
                () -> {
                  events.add("tryLock " + lock.tryLock(SHORT.toNanos(), TimeUnit.NANOSECONDS));
                  release.complete(null);
                  lock.lockInterruptibly();
                  lock.unlock();
                });
        runtime().await(release, LONG);
        runtime().sleep(SHORT);
        assertThat(events).containsExactly("tryLock false");
      } finally {
        lock.unlock();
      }
      runtime().await(other.ended(), LONG);
      assertThat(events).last().isEqualTo("returned, interrupted: false");
    }

    @Test
    void signalledThreadGetsTheLockBeforeLaterCallers() throws Exception {
      Lock lock = runtime().newLock();
      Condition condition = lock.newCondition();
      runtime()
          .start(
              "ssyncd-test",
              () -> {
                lock.lock();
                try {
                  release.complete(null);
                  while (events.isEmpty()) {
                    condition.awaitUninterruptibly();
                  }
                  events.add("woken");
                } finally {
                  lock.unlock();
                }
              });
      runtime().await(release, LONG);
      for (String event : List.of("signalled", "later")) {
        lock.lock();
        try {
          events.add(event);
          condition.signalAll();
        } finally {
          lock.unlock();
        }
      }
      assertThat(events).containsExactly("signalled", "woken", "later");
    }

    @Test
    void poolRejectsTasksBeyondItsThreadsAndQueue() throws Exception {
      ExecutorService pool = runtime().newPool("ssyncd-test", 1, 2);
      for (String task : List.of("a", "b", "c")) {
        pool.execute(() -> addAfterRelease(task));
      }

      assertThatThrownBy(() -> pool.execute(() -> events.add("d")))
          .isInstanceOf(RejectedExecutionException.class);
      release.complete(null);
      pool.shutdown();
      assertThat(pool.awaitTermination(LONG.toSeconds(), TimeUnit.SECONDS)).isTrue();
      assertThat(events).containsExactly("a", "b", "c");
    }

    @Test
    void interruptEndsEveryKindOfWaitExceptJoin() throws Exception {
      Object monitor = new Object();
      List<Waiting> waits =
          List.of(
              () -> runtime().sleep(LONG),
              () -> runtime().await(release),
              () -> runtime().await(release, LONG),
              () -> {
                synchronized (monitor) {
                  while (!release.isDone()) {
                    runtime().waitOn(monitor);
                  }
                }
              });
      for (Waiting wait : waits) {
        MemberRuntime.Worker worker = startWaiting(wait);
        worker.interrupt();
        runtime().await(worker.ended(), LONG);
      }
      assertThat(events).hasSameSizeAs(waits).containsOnly("InterruptedException");

      MemberRuntime.Worker joining = startWaiting(() -> runtime().join(release));
      joining.interrupt();
      assertThatThrownBy(() -> runtime().await(joining.ended(), SHORT))
          .isInstanceOf(TimeoutException.class);
      release.complete(null);
      runtime().await(joining.ended(), LONG);
      assertThat(events).last().isEqualTo("returned, interrupted: true");
    }

    @Test
    void waitingThreadReleasesItsMonitorUntilItIsWoken() throws Exception {
      Object monitor = new Object();
      MemberRuntime.Worker worker =
          startWaiting(
              () -> {
                synchronized (monitor) {
                  while (!release.isDone()) {
                    runtime().waitOn(monitor, LONG.multipliedBy(2));
                  }
                }
              });
      synchronized (monitor) {
        release.complete(null);
        runtime().wakeAll(monitor);
      }
      runtime().await(worker.ended(), LONG);
      assertThat(events).containsExactly("returned, interrupted: false");
    }

    @Test
    void timeoutsCompleteOnlyPendingFutures() throws Exception {
      assertThatThrownBy(() -> runtime().await(runtime().orTimeout(release, SHORT)))
          .hasCauseInstanceOf(TimeoutException.class);
      assertThat(
              runtime()
                  .await(runtime().completeOnTimeout(new CompletableFuture<>(), "late", SHORT)))
          .isEqualTo("late");
      assertThat(runtime().completeOnTimeout(CompletableFuture.completedFuture("a"), "b", SHORT))
          .isCompletedWithValue("a");
      assertThat(runtime().newId().version()).isEqualTo(4);
    }

    private void addAfterRelease(String event) {
      runtime().join(release);
      events.add(event);
    }

    interface Waiting {
      void run() throws Exception;
    }

    private MemberRuntime.Worker startWaiting(Waiting wait) throws Exception {
      CompletableFuture<Void> started = new CompletableFuture<>();
      MemberRuntime.Worker worker =
          runtime()
              .start(
                  "ssyncd-test",
                  () -> {
                    started.complete(null);
                    try {
                      wait.run();
                      events.add("returned, interrupted: " + Thread.interrupted());
                    } catch (Exception e) {
                      events.add(e.getClass().getSimpleName());
                    }
                  });
      runtime().await(started, LONG);
      return worker;
    }
  }

  @Nested
  class Real extends Contract {
    @Override
    MemberRuntime runtime() {
      return MemberRuntime.system();
    }
  }

  @Nested
  class Simulated extends Contract {
    private final Simulator simulator = new Simulator(1);
    private final SimulatedRuntime process = simulator.newProcess("a");

    @Override
    MemberRuntime runtime() {
      return process;
    }

    @AfterEach
    void closeSimulator() {
      simulator.close();
    }

    @Test
    void pausedProcessCatchesUpInOrderAndKilledProcessNeverRuns() {
      NodeLoop loop = process.newLoop("ssyncd-test");
      for (int second : List.of(2, 1, 9)) {
        loop.schedule(Duration.ofSeconds(second), () -> events.add(second + " at " + seconds()));
      }
      process.pause();
      simulator.runFor(Duration.ofSeconds(5));
      process.resume();
      simulator.runFor(Duration.ofSeconds(1));
      process.kill();
      simulator.runFor(LONG);

      assertThat(events).containsExactly("1 at 5", "2 at 5");
    }

    @Test
    void exceptionFromAModelFailsTheTest() {
      simulator.after(SHORT, () -> assertThat(events).as("the model's check").isNotEmpty());

      assertThatThrownBy(() -> simulator.runFor(LONG)).hasMessageContaining("the model's check");
    }

    @Test
    void seedDecidesTheOrderOfThreads() {
      assertThat(orderOfThreads(1)).isEqualTo(orderOfThreads(1)).isNotEqualTo(orderOfThreads(2));
    }

    private long seconds() {
      return TimeUnit.NANOSECONDS.toSeconds(simulator.nanos());
    }

    private static List<Integer> orderOfThreads(long seed) {
      List<Integer> order = new ArrayList<>();
      try (Simulator other = new Simulator(seed)) {
        SimulatedRuntime runtime = other.newProcess("a");
        for (int i = 0; i < 10; i++) {
          int number = i;
          runtime.start("ssyncd-test", () -> order.add(number));
        }
        other.runFor(LONG);
      }
      return order;
    }
  }
}
