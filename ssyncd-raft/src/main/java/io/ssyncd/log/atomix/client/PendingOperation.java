package io.ssyncd.log.atomix.client;

import io.atomix.primitive.operation.OperationId;
import io.ssyncd.log.atomix.base.ProposalResponse;
import io.ssyncd.log.atomix.roster.MemberListChange;
import io.ssyncd.log.atomix.statemachine.StateMachineAdapter;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * A Raft command that is queued or in flight in {@link ProposalPipeline}. Only that pipeline's
 * thread accesses the mutable fields.
 */
public final class PendingOperation {
  final OperationId operationId;
  final byte[] payload;

  /**
   * Whether the operation goes to the front of the queue. This is allowed only for an operation
   * that may overtake queued proposals, such as a read barrier.
   */
  final boolean urgent;

  final long deadlineNanos;
  final CompletableFuture<ProposalResponse.Success> done = new CompletableFuture<>();

  /** The number of times that the command was sent. */
  int attempts;

  /**
   * Whether an attempt ended with an unknown outcome, so that the command may already be in the
   * Raft log.
   */
  boolean mayBeAppended;

  private PendingOperation(
      OperationId operationId, byte[] payload, boolean urgent, Duration timeout) {
    this.operationId = operationId;
    this.payload = payload;
    this.urgent = urgent;
    this.deadlineNanos = System.nanoTime() + timeout.toNanos();
  }

  public static PendingOperation forProposal(byte[] entry, Duration timeout) {
    return new PendingOperation(StateMachineAdapter.APPLY, entry, false, timeout);
  }

  /**
   * Creates a read barrier, which is a no-op command that lets a later read see all acknowledged
   * writes. The barrier goes to the front of the queue, because queued proposals are not
   * acknowledged yet and need not precede it.
   */
  public static PendingOperation forReadBarrier(Duration timeout) {
    return new PendingOperation(StateMachineAdapter.BARRIER, new byte[0], true, timeout);
  }

  /** Creates a membership change, which overtakes queued proposals. */
  public static PendingOperation forMembershipChange(MemberListChange change, Duration timeout) {
    return new PendingOperation(StateMachineAdapter.MEMBERS, change.encode(), true, timeout);
  }

  boolean isOverdue(long now) {
    return now - deadlineNanos >= 0;
  }
}
