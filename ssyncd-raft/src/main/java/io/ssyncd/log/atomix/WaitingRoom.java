package io.ssyncd.log.atomix;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A bounded queue of the operations that have not been sent to the Raft server yet. Thread-safe.
 */
final class WaitingRoom {
  private final Deque<Operation> waiting = new ArrayDeque<>();
  private final int seats;
  private @Nullable String closed;

  /**
   * @param seats the maximum number of queued operations
   */
  WaitingRoom(int seats) {
    this.seats = seats;
  }

  /** The result of trying to add an operation to the queue. */
  enum Entry {
    SEATED,
    FULL,
    CLOSED
  }

  /** Adds an operation to the back of the queue, or to the front if it is urgent. */
  synchronized Entry enter(Operation operation) {
    if (closed != null) {
      return Entry.CLOSED;
    }
    if (waiting.size() >= seats) {
      return Entry.FULL;
    }
    if (operation.urgent) {
      waiting.addFirst(operation);
    } else {
      waiting.addLast(operation);
    }
    return Entry.SEATED;
  }

  /** Removes and returns the first operation, or returns null if the queue is empty. */
  synchronized @Nullable Operation next() {
    return waiting.pollFirst();
  }

  /** Removes and returns the operations whose deadline has passed. */
  synchronized List<Operation> overdue(long now) {
    List<Operation> late = new ArrayList<>();
    for (Iterator<Operation> each = waiting.iterator(); each.hasNext(); ) {
      Operation operation = each.next();
      if (operation.overdue(now)) {
        each.remove();
        late.add(operation);
      } else if (!operation.urgent) {
        // The remaining operations were queued later, so their deadlines have not passed either.
        break;
      }
    }
    return late;
  }

  /** Rejects all further operations, and removes and returns the queued ones. */
  synchronized List<Operation> close(String why) {
    if (closed == null) {
      closed = why;
    }
    List<Operation> left = new ArrayList<>(waiting);
    waiting.clear();
    return left;
  }

  /** Returns why the queue was closed, or null if it is open. */
  synchronized @Nullable String closed() {
    return closed;
  }

  synchronized int size() {
    return waiting.size();
  }
}
