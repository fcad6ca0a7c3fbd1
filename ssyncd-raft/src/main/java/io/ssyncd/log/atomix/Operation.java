package io.ssyncd.log.atomix;

import io.atomix.primitive.operation.OperationId;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * A Raft command that is queued or in flight in {@link SessionLine}. Only the proposal thread
 * accesses the mutable fields.
 */
final class Operation {
  final OperationId what;
  final byte[] bytes;

  /**
   * Whether the operation goes to the front of the queue, because its order relative to queued
   * proposals does not matter.
   */
  final boolean urgent;

  final long deadline;
  final CompletableFuture<Answer.Done> done = new CompletableFuture<>();

  /** The number of times that the command was sent. */
  int attempts;

  /**
   * Whether an attempt ended with an unknown outcome, so that the command may already be in the
   * Raft log.
   */
  boolean perhapsTaken;

  private Operation(OperationId what, byte[] bytes, boolean urgent, Duration timeout) {
    this.what = what;
    this.bytes = bytes;
    this.urgent = urgent;
    this.deadline = System.nanoTime() + timeout.toNanos();
  }

  static Operation proposal(byte[] entry, Duration timeout) {
    return new Operation(TableService.APPLY, entry, false, timeout);
  }

  /**
   * Creates a read barrier. It may overtake queued proposals, because it only needs to follow
   * entries that were already acknowledged.
   */
  static Operation barrier(Duration timeout) {
    return new Operation(TableService.BARRIER, new byte[0], true, timeout);
  }

  /** Creates a membership change, which overtakes queued proposals. */
  static Operation members(RosterChange change, Duration timeout) {
    return new Operation(TableService.MEMBERS, change.encode(), true, timeout);
  }

  boolean overdue(long now) {
    return now - deadline >= 0;
  }
}
