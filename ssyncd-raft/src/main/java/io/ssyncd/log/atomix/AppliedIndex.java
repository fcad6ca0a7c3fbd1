package io.ssyncd.log.atomix;

import java.util.PriorityQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Tracks the last log index applied to the state machine, and completes futures that wait for an
 * index.
 */
final class AppliedIndex {
  private final Executor completer;
  private final PriorityQueue<Waiter> waiters = new PriorityQueue<>();
  private volatile long index;
  private volatile boolean awaited;

  /**
   * @param completer runs the waiters' callbacks, so that they cannot delay the state machine's
   *     thread
   */
  AppliedIndex(Executor completer) {
    this.completer = completer;
  }

  private record Waiter(long index, CompletableFuture<Long> done) implements Comparable<Waiter> {
    @Override
    public int compareTo(Waiter other) {
      return Long.compare(index, other.index);
    }
  }

  long get() {
    return index;
  }

  /** Records a newly applied index. Only the state machine's thread may call this. */
  void reached(long newIndex) {
    index = newIndex;
    if (awaited) {
      completer.execute(this::release);
    }
  }

  /** Returns a future that completes with {@code wanted} once that index has been applied. */
  CompletableFuture<Long> when(long wanted) {
    CompletableFuture<Long> done = new CompletableFuture<>();
    synchronized (waiters) {
      waiters.add(new Waiter(wanted, done));
      awaited = true;
    }
    release();
    return done;
  }

  private void release() {
    while (true) {
      Waiter first;
      synchronized (waiters) {
        waiters.removeIf(waiter -> waiter.done.isDone());
        first = waiters.peek();
        if (first == null || first.index > index) {
          awaited = first != null;
          return;
        }
        waiters.remove();
      }
      first.done.complete(first.index);
    }
  }
}
