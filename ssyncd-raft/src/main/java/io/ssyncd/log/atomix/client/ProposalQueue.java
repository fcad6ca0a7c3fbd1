package io.ssyncd.log.atomix.client;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * A bounded queue of the operations that have not been sent to the Raft server yet. Thread-safe.
 */
final class ProposalQueue {
  private final Deque<PendingOperation> operations = new ArrayDeque<>();
  private final int capacity;
  private @Nullable String closeReason;

  ProposalQueue(int capacity) {
    this.capacity = capacity;
  }

  enum OfferResult {
    ACCEPTED,
    FULL,
    CLOSED
  }

  /** Adds an operation to the back of the queue, or to the front if it is urgent. */
  synchronized OfferResult offer(PendingOperation operation) {
    if (closeReason != null) {
      return OfferResult.CLOSED;
    }
    if (operations.size() >= capacity) {
      return OfferResult.FULL;
    }
    if (operation.urgent) {
      operations.addFirst(operation);
    } else {
      operations.addLast(operation);
    }
    return OfferResult.ACCEPTED;
  }

  /** Removes and returns the first operation, or returns null if the queue is empty. */
  synchronized @Nullable PendingOperation poll() {
    return operations.pollFirst();
  }

  /** Removes and returns the operations whose deadline has passed. */
  synchronized List<PendingOperation> removeOverdueOperations(long now) {
    List<PendingOperation> expired = new ArrayList<>();
    for (Iterator<PendingOperation> each = operations.iterator(); each.hasNext(); ) {
      PendingOperation operation = each.next();
      if (operation.isOverdue(now)) {
        each.remove();
        expired.add(operation);
      } else if (!operation.urgent) {
        // Non-urgent operations are queued in arrival order. This one has not timed out, so the
        // newer operations behind it have not timed out either.
        break;
      }
    }
    return expired;
  }

  /**
   * Returns when {@link #removeOverdueOperations} next has work, or empty if the queue is empty.
   */
  synchronized OptionalLong earliestDeadlineNanos() {
    OptionalLong earliest = OptionalLong.empty();
    for (PendingOperation operation : operations) {
      if (earliest.isEmpty() || operation.deadlineNanos - earliest.getAsLong() < 0) {
        earliest = OptionalLong.of(operation.deadlineNanos);
      }
      if (!operation.urgent) {
        break;
      }
    }
    return earliest;
  }

  /** Rejects all further operations, and removes and returns the queued ones. */
  synchronized List<PendingOperation> closeAndDrain(String reason) {
    if (closeReason == null) {
      closeReason = reason;
    }
    List<PendingOperation> left = new ArrayList<>(operations);
    operations.clear();
    return left;
  }

  /** Returns why the queue was closed, or null if it is open. */
  synchronized @Nullable String closeReason() {
    return closeReason;
  }

  synchronized int size() {
    return operations.size();
  }
}
