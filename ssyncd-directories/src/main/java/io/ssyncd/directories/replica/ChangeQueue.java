package io.ssyncd.directories.replica;

import io.ssyncd.directories.index.HeldTable.Wait;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/** Holds each changed path once, until it is due. One thread takes from it. Thread-safe. */
final class ChangeQueue {
  /** Beyond about this much memory, the queue drops new paths and asks for a full scan instead. */
  private static final int MAX_BYTES = 24 << 20;

  private static final int BYTES_PER_CHANGE = 200;

  private final Map<String, Change> byPath = new HashMap<>();
  private final TreeSet<Change> byDue =
      new TreeSet<>(
          Comparator.<Change>comparingLong(each -> each.due).thenComparingLong(each -> each.order));
  private final Runnable onOverflow;
  private long nextOrder;
  private long bytes;
  private int takenCount;
  private long takenDue = Long.MAX_VALUE;

  ChangeQueue(Runnable onOverflow) {
    this.onOverflow = onOverflow;
  }

  synchronized void add(Change change) {
    Change queued = byPath.get(change.path);
    if (queued != null) {
      byDue.remove(queued);
      queued.absorb(change);
    } else if (bytes < MAX_BYTES) {
      bytes += BYTES_PER_CHANGE + change.path.length();
      queued = change;
      queued.order = nextOrder++;
      byPath.put(queued.path, queued);
    } else {
      onOverflow.run();
      return;
    }
    byDue.add(queued);
    if (byDue.first().order == queued.order) {
      notifyAll();
    }
  }

  /**
   * Returns the changes that are due, after waiting for them for up to a second. They count as in
   * progress until the next call.
   */
  synchronized List<Change> take(int limit) {
    takenCount = 0;
    takenDue = Long.MAX_VALUE;
    long end = Store.now() + 1000;
    while (Math.min(end, oldestDue()) > Store.now()) {
      Signal.waitOn(this, Math.min(end, oldestDue()) - Store.now());
    }
    List<Change> due = new ArrayList<>();
    while (due.size() < limit && !byDue.isEmpty() && byDue.first().due <= Store.now()) {
      Change next = byDue.first();
      byDue.remove(next);
      byPath.remove(next.path);
      bytes -= BYTES_PER_CHANGE + next.path.length();
      due.add(next);
      takenDue = Math.min(takenDue, next.due);
    }
    takenCount = due.size();
    return due;
  }

  /** Removes and returns all changes, whether they are due or not. */
  synchronized List<Change> drain() {
    List<Change> all = List.copyOf(byDue);
    byDue.clear();
    byPath.clear();
    bytes = 0;
    return all;
  }

  /** Returns the earliest due time of the changes that are queued or in progress. */
  synchronized long oldestDue() {
    return byDue.isEmpty() ? takenDue : Math.min(takenDue, byDue.first().due);
  }

  /** Returns whether the path is queued as the source of a rename. */
  synchronized boolean isRenamed(String path) {
    Change queued = byPath.get(path);
    return queued != null && queued.waitIfAbsent != Wait.NOTHING;
  }

  synchronized boolean isHalfFull() {
    return bytes > MAX_BYTES / 2;
  }

  synchronized int size() {
    return byPath.size() + takenCount;
  }
}
