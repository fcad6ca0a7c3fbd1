package io.ssyncd.haproxy.override;

import io.ssyncd.node.runtime.MemberRuntime;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the thread of an {@link OverrideEndpoint} polls HAProxy, and lets other threads wait
 * for the results. Thread-safe.
 */
final class PollScheduler {
  /** Large maps are not read at every poll. */
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  private static final Duration BATCH_GAP = Duration.ofMillis(400);
  private static final Duration MAX_SETTLING = Duration.ofSeconds(10);
  private static final Duration RETRY_DELAY = Duration.ofMillis(50);

  /**
   * @param readsAll whether to also read the maps that are not due
   * @param followsPurge whether the state files must be replaced, because they have purged keys
   */
  record Poll(boolean readsAll, boolean followsPurge, boolean isLast) {}

  private final MemberRuntime runtime;
  private volatile OverrideSynchronizer.@Nullable Status status;

  // The following fields are guarded by this object's monitor.
  private boolean pollRequested;
  private boolean readAll;
  private int holdsWaiting;
  private @Nullable Instant appliedProcess;
  private boolean purged;
  private boolean closed;
  private long pollsStarted;
  private long pollsEnded;
  private long settledNanos;

  PollScheduler(MemberRuntime runtime) {
    this.runtime = runtime;
    this.settledNanos = runtime.nanoTime();
  }

  /** Returns the result of the last poll, or null before the first one has ended. */
  OverrideSynchronizer.@Nullable Status status() {
    return status;
  }

  synchronized boolean hasOverrides(Instant started) {
    return started.equals(appliedProcess);
  }

  /** Blocks the polling thread until a poll is due. */
  synchronized Poll beginNext() throws InterruptedException {
    awaitNextPoll();
    Poll poll = new Poll(readAll || closed, purged, closed);
    pollRequested = false;
    readAll = false;
    purged = false;
    pollsStarted++;
    return poll;
  }

  synchronized void onApplied(Instant started) {
    appliedProcess = started;
    runtime.wakeAll(this);
  }

  /** Lets the parts of a large change arrive first, so that they take effect together. */
  private synchronized void awaitNextPoll() throws InterruptedException {
    long deadline = runtime.nanoTime() + (pollsStarted == 0 ? 0 : POLL_INTERVAL.toNanos());
    while (!pollRequested && !closed && runtime.nanoTime() < deadline) {
      waitUntil(deadline);
    }
    deadline = runtime.nanoTime() + MAX_SETTLING.toNanos();
    while (!closed
        && !readAll
        && holdsWaiting == 0
        && runtime.nanoTime() < Math.min(settledNanos, deadline)) {
      waitUntil(Math.min(settledNanos, deadline));
    }
  }

  /** Needs this object's monitor, and can return early. */
  private void waitUntil(long deadline) throws InterruptedException {
    runtime.waitOn(this, Duration.ofNanos(deadline - runtime.nanoTime()));
  }

  synchronized void publish(OverrideSynchronizer.Status result) {
    status = result;
    appliedProcess = result.applied();
    pollsEnded = pollsStarted;
    runtime.wakeAll(this);
  }

  synchronized void requestPoll() {
    pollRequested = true;
    runtime.wakeAll(this);
  }

  /** Returns the result of a poll that starts after this call, or null after the deadline. */
  synchronized OverrideSynchronizer.@Nullable Status pollNow(long deadline)
      throws InterruptedException {
    requestPoll();
    return awaitPoll(pollsStarted + 1, deadline);
  }

  private synchronized OverrideSynchronizer.@Nullable Status awaitPoll(long number, long deadline)
      throws InterruptedException {
    while (pollsEnded < number && runtime.nanoTime() < deadline) {
      waitUntil(deadline);
    }
    return pollsEnded < number ? null : status;
  }

  /** Returns whether the process has received its overrides before the deadline. */
  synchronized boolean awaitApplied(Instant started, long deadline) throws InterruptedException {
    holdsWaiting++;
    try {
      while (!started.equals(appliedProcess) && runtime.nanoTime() < deadline) {
        // The request repeats, because the previous process may not have been told to stop yet.
        requestPoll();
        for (long end = runtime.nanoTime() + RETRY_DELAY.toNanos();
            !started.equals(appliedProcess) && runtime.nanoTime() < end; ) {
          waitUntil(end);
        }
      }
    } finally {
      holdsWaiting--;
    }
    return started.equals(appliedProcess);
  }

  /** Reads everything, and waits until the changes are committed or the deadline has passed. */
  synchronized void pollUntilNothingIsPending(long deadline) throws InterruptedException {
    readAll = true;
    OverrideSynchronizer.Status result = pollNow(deadline);
    while (result != null && result.pending() > 0) {
      result = awaitPoll(pollsEnded + 1, deadline);
    }
  }

  synchronized void onReplicaChanged(boolean moreMayFollow) {
    settledNanos = moreMayFollow ? runtime.nanoTime() + BATCH_GAP.toNanos() : settledNanos;
    requestPoll();
  }

  synchronized void onPurged() {
    purged = true;
    requestPoll();
  }

  /** Makes the next poll the last one, and starts it at once. */
  synchronized void close() {
    closed = true;
    runtime.wakeAll(this);
  }
}
