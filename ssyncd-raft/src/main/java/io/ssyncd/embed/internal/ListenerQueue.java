package io.ssyncd.embed.internal;

import io.ssyncd.session.Bytes;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Delivers changes to one listener, in order and one at a time. If the listener falls too far
 * behind, further changes of each key are merged into one. The backlog is thus bounded by the size
 * of the map, and the listener still reaches the current state. Thread-safe; never blocks.
 */
public final class ListenerQueue<V> {
  public static final int MAX_ORDERED_BYTES = 16 * 1024 * 1024;

  private static final Logger log = LoggerFactory.getLogger(ListenerQueue.class);

  /** A change of one key. A null value is an absent entry. */
  public record Change<V>(Bytes key, @Nullable V before, @Nullable V after) {
    private int footprint() {
      return StoredEntry.OVERHEAD_BYTES + key.length() + length(before) + length(after);
    }

    private static int length(@Nullable Object value) {
      return value instanceof Bytes bytes ? bytes.length() : 0;
    }
  }

  private final Executor threads;
  private final Consumer<Change<V>> listener;
  private final Queue<Change<V>> ordered = new ArrayDeque<>();
  private final Map<Bytes, Change<V>> merged = new LinkedHashMap<>();
  private Iterator<Change<V>> initial = Collections.emptyIterator();
  private int orderedBytes;
  private long overflows;
  private boolean delivering;
  private boolean paused;
  private boolean closed;

  public ListenerQueue(Executor threads, Consumer<Change<V>> listener) {
    this.threads = threads;
    this.listener = listener;
  }

  /**
   * Queues changes that do not count towards the limit. Call this first, and then {@link
   * #setPaused}.
   */
  synchronized void beginWith(Iterator<Change<V>> changes) {
    initial = changes;
  }

  /** Queues a change, unless both values are equal. */
  public synchronized void add(Bytes key, @Nullable V before, @Nullable V after) {
    if (closed || Objects.equals(before, after)) {
      return;
    }
    Change<V> change = new Change<>(key, before, after);
    if (paused) {
      merge(change);
    } else if (merged.isEmpty() && orderedBytes + change.footprint() <= MAX_ORDERED_BYTES) {
      ordered.add(change);
      orderedBytes += change.footprint();
    } else {
      overflows++;
      merge(change);
    }
    startDelivery();
  }

  private void merge(Change<V> change) {
    merged.merge(
        change.key(),
        change,
        (first, last) ->
            Objects.equals(first.before(), last.after())
                ? null
                : new Change<>(first.key(), first.before(), last.after()));
  }

  /**
   * Holds the changes back, or continues. The listener then receives only the last value of each
   * key, because the values in between may have been wrong.
   */
  synchronized void setPaused(boolean pause) {
    paused = pause;
    if (pause) {
      ordered.addAll(merged.values());
      merged.clear();
      initial.forEachRemaining(this::merge);
      ordered.forEach(this::merge);
      ordered.clear();
      orderedBytes = 0;
    }
    startDelivery();
  }

  private void startDelivery() {
    if (!delivering && !paused) {
      delivering = true;
      threads.execute(this::deliver);
    }
  }

  private void deliver() {
    for (Change<V> change = take(); change != null; change = take()) {
      try {
        listener.accept(change);
      } catch (Throwable e) {
        log.error(
            "A listener, or the decoding of a change for it, failed. It continues to receive later"
                + " changes.",
            e);
      }
    }
  }

  private synchronized @Nullable Change<V> take() {
    if (initial.hasNext()) {
      return initial.next();
    }
    initial = Collections.emptyIterator();
    Change<V> next = ordered.poll();
    if (next != null) {
      orderedBytes -= next.footprint();
    } else if (!merged.isEmpty() && !paused) {
      next = merged.remove(merged.keySet().iterator().next());
    }
    delivering = next != null;
    return next;
  }

  public synchronized int backlogBytes() {
    return orderedBytes;
  }

  public synchronized long overflows() {
    return overflows;
  }

  /** Discards the backlog. A call of the listener that has already begun still completes. */
  public synchronized void close() {
    closed = true;
    initial = Collections.emptyIterator();
    ordered.clear();
    merged.clear();
  }
}
