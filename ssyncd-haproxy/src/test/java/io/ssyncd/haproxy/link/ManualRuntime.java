package io.ssyncd.haproxy.link;

import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.concurrent.TimeUnit;

/** Runs the tasks of all loops on the test's thread and a virtual clock. It starts no thread. */
final class ManualRuntime {
  /** Is in the past, because a replica ignores the time of a future clear. */
  static final long START_MS = 1_700_000_000_000L;

  private record Task(long dueNanos, long number, Loop loop, Runnable body) {}

  private final PriorityQueue<Task> tasks =
      new PriorityQueue<>(Comparator.comparingLong(Task::dueNanos).thenComparingLong(Task::number));
  private final Random random = new Random(1);
  private long nanos;
  private long submitted;

  final MemberRuntime runtime =
      (MemberRuntime)
          Proxy.newProxyInstance(
              MemberRuntime.class.getClassLoader(),
              new Class<?>[] {MemberRuntime.class},
              (proxy, method, arguments) ->
                  switch (method.getName()) {
                    case "nanoTime" -> nanos;
                    case "currentTimeMillis" -> nowMs();
                    case "now" -> Instant.ofEpochMilli(nowMs());
                    case "uptime" -> Duration.ofDays(1).plusNanos(nanos);
                    case "random" -> random;
                    case "newLoop" -> new Loop();
                    case "start" -> null;
                    default -> method.invoke(MemberRuntime.system(), arguments);
                  });

  long nowMs() {
    return START_MS + TimeUnit.NANOSECONDS.toMillis(nanos);
  }

  /** Advances the clock, and calls {@code afterEach} before the first task and after every one. */
  void advance(long ms, Runnable afterEach) {
    long endNanos = nanos + TimeUnit.MILLISECONDS.toNanos(ms);
    afterEach.run();
    while (!tasks.isEmpty() && tasks.peek().dueNanos() <= endNanos) {
      Task task = tasks.remove();
      nanos = task.dueNanos();
      if (!task.loop().closed) {
        task.body().run();
        afterEach.run();
      }
    }
    nanos = endNanos;
  }

  private final class Loop extends NodeLoop {
    boolean closed;

    Loop() {
      super(() -> nanos);
    }

    @Override
    protected Timer enqueue(Duration delay, Runnable body) {
      Task task = new Task(nanos + delay.toNanos(), submitted++, this, body);
      tasks.add(task);
      return () -> tasks.remove(task);
    }

    @Override
    public void close() {
      closed = true;
    }

    @Override
    public boolean awaitTermination(Duration timeout) {
      return true;
    }
  }
}
