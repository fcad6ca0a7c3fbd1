package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.impl.RaftContext;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;

/**
 * Decides when an entry is durable (Raft paper, Figure 2). A member's copy of an entry counts
 * towards a quorum only through this class, and only once it is flushed:
 *
 * <ul>
 *   <li>A follower's copy counts when the follower {@link #acknowledge acknowledges} it.
 *   <li>Atomix always counts the leader's copy, so a leader's commit index must pass {@link
 *       #admitCommit}.
 *   <li>A follower may count the leader's copy only after {@link #flushBeforeSending}.
 * </ul>
 *
 * <p>No rule depends on the number of voters. {@link EntryApplier} applies nothing beyond the
 * commit index, and a write is acknowledged only when it is applied. With {@code Durability.OS},
 * every written entry counts as flushed.
 */
public final class DurabilityGate {
  /**
   * The longest time by which the leader's flush may delay a request, and block the Raft thread.
   */
  private static final long MAX_SEND_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

  private final LogSyncer syncer;
  private final AcknowledgedIndexRecorder recorder;

  // The latest commit that waits for the leader's flush. Confined to the Raft thread.
  private long deferredTerm;
  private long deferredIndex;

  /** The entry for whose flush the Raft thread last waited. It waits once for all followers. */
  private long awaitedIndex;

  public DurabilityGate(LogSyncer syncer, AcknowledgedIndexRecorder recorder) {
    this.syncer = syncer;
    this.recorder = recorder;
  }

  /** Completes when a follower may acknowledge all entries that it has appended. Thread-safe. */
  public CompletableFuture<Void> acknowledge() {
    return syncer.whenSynced();
  }

  /** Starts the leader's flush, so that it runs while the followers flush. Thread-safe. */
  public CompletableFuture<Void> startFlush() {
    return syncer.whenSynced();
  }

  /**
   * Returns whether the leader's log is flushed up to the index. It waits briefly for the flush,
   * unless the previous flushes would have been too slow. Call it on the Raft thread.
   */
  public boolean flushBeforeSending(long index) {
    if (index > recorder.durableIndex()
        && index != awaitedIndex
        && syncer.expectedDurationNanos() <= MAX_SEND_DELAY_NANOS) {
      awaitedIndex = index;
      CountDownLatch ended = new CountDownLatch(1);
      var unused = syncer.whenSynced().whenComplete((done, error) -> ended.countDown());
      try {
        if (!ended.await(MAX_SEND_DELAY_NANOS, TimeUnit.NANOSECONDS)) {
          return false;
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
    return index <= recorder.durableIndex();
  }

  /**
   * Returns whether the commit index may advance now. Otherwise it is set again after the flush, if
   * this member still leads the same term. No part of the range is committed earlier, because it
   * could end with an entry of an earlier term (section 5.4.2). Call it on the Raft thread.
   */
  public boolean admitCommit(RaftContext context, long index, LongConsumer commitLater) {
    if (context.getRole() != RaftServer.Role.LEADER || index <= recorder.durableIndex()) {
      return true;
    }
    long term = context.getTerm();
    if (term != deferredTerm || index > deferredIndex) {
      deferredTerm = term;
      deferredIndex = index;
      // A failed flush needs no handling here, because it halts the member.
      var unused =
          syncer
              .whenSynced()
              .thenRun(
                  () ->
                      context
                          .getThreadContext()
                          .execute(
                              () -> {
                                if (context.getLog().isOpen()
                                    && context.isLeader()
                                    && context.getTerm() == term) {
                                  commitLater.accept(index);
                                }
                              }));
    }
    return false;
  }
}
