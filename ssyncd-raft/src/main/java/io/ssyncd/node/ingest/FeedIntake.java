package io.ssyncd.node.ingest;

import io.ssyncd.log.BatchBuilder;
import io.ssyncd.log.RecordCodec;
import io.ssyncd.node.Intake;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What a source of this term has seen and the log has not taken yet: at most one change a key, the
 * latest, in the order in which the keys came.
 *
 * <p>Beyond its bounds changes of new keys are dropped, and those that make an entry longer; the
 * source is asked to look again when most of what waits is gone. What waits is kept, else a source
 * with more than the bound to tell would never be done telling.
 */
public final class FeedIntake implements Intake {
  /** How many keys may wait. */
  public static final int MAX_KEYS = 262_144;

  /** How many bytes may wait, by estimate: entries of kernel tables can be long. */
  static final long MAX_BYTES = 96L * 1024 * 1024;

  private static final int CAUGHT_UP = MAX_KEYS / 8;
  private static final int OVERHEAD = 160;
  private static final Logger log = LoggerFactory.getLogger(FeedIntake.class);

  private final String name;
  private final TableView table;
  private final int maxKeys;
  private final FeedCounters counters;
  private final Runnable wake;
  private final Runnable onReplaced;
  private final BooleanSupplier readsLabels;

  private final Map<Object, Mutation> waiting = new LinkedHashMap<>();

  /** What the batch in flight took from here. */
  private final List<Mutation> inFlight = new ArrayList<>();

  private Predicate<SessionRecord> admitted = record -> true;
  private Consumer<SessionRecord> uncommitted = record -> {};
  private long bytes;
  private boolean dropped;
  private boolean refused;
  private boolean closed;

  /**
   * An empty one.
   *
   * @param name of what is fed, for the log
   * @param wake called after each change that was taken, by the source's thread
   * @param onReplaced called by the source's thread
   * @param readsLabels see {@link Intake#readsLabels}
   */
  public FeedIntake(
      String name,
      TableView table,
      int maxKeys,
      FeedCounters counters,
      Runnable wake,
      Runnable onReplaced,
      BooleanSupplier readsLabels) {
    this.name = name;
    this.table = table;
    this.maxKeys = maxKeys;
    this.counters = counters;
    this.wake = wake;
    this.onReplaced = onReplaced;
    this.readsLabels = readsLabels;
  }

  /** Skips the records that fail a test at the moment they would enter a batch. */
  void admitOnly(Predicate<SessionRecord> test) {
    synchronized (waiting) {
      admitted = test;
    }
  }

  /**
   * Names who receives the records that are not known to be committed when the intake closes, and
   * those that are offered later. The receiver must not block.
   */
  public void onUncommitted(Consumer<SessionRecord> receiver) {
    synchronized (waiting) {
      uncommitted = receiver;
    }
  }

  /** Like {@link #offer}, but a queued record that is at least as new stays. */
  boolean offerUnlessOlder(Mutation.Put put) {
    synchronized (waiting) {
      return (waiting.get(keyOf(put)) instanceof Mutation.Put queued
              && queued.session().usedMs() >= put.session().usedMs())
          || offer(put);
    }
  }

  @Override
  public boolean offer(Mutation mutation) {
    synchronized (waiting) {
      if (closed) {
        counters.late();
        if (mutation instanceof Mutation.Put put) {
          uncommitted.accept(put.session());
        }
        return true;
      }
      if (mutation instanceof Mutation.ClearScope clear) {
        forget(clear.scope());
      }
      Object key = keyOf(mutation);
      Mutation before = waiting.get(key);
      int longer = weight(mutation) - (before == null ? 0 : weight(before));
      boolean tooMany = before == null && waiting.size() >= maxKeys;
      if (tooMany || longer > 0 && bytes + longer > MAX_BYTES) {
        overflow();
        return false;
      }
      waiting.put(key, mutation);
      bytes += longer;
      counters.depth(waiting.size());
    }
    wake.run();
    return true;
  }

  private void overflow() {
    if (!dropped) {
      dropped = true;
      counters.overflow();
      log.warn(
          "{}: The ingest queue is full ({} changes). New changes are dropped until it drains, and"
              + " a full resync follows.",
          name,
          waiting.size());
    }
  }

  @Override
  public TableView table() {
    return table;
  }

  @Override
  public boolean readsLabels() {
    return readsLabels.getAsBoolean();
  }

  @Override
  public void replaced() {
    onReplaced.run();
  }

  /**
   * Moves what fits, what the limits admit, and what every member reads, into a batch.
   *
   * @param readable whether every member reads records of a kind
   * @return whether anything was moved
   */
  boolean take(BatchBuilder batch, TableLimits limits, Predicate<Kind> readable) {
    synchronized (waiting) {
      boolean moved = false;
      for (Iterator<Mutation> next = waiting.values().iterator(); next.hasNext(); ) {
        Mutation mutation = next.next();
        if (!readable.test(kindOf(mutation))) {
          break; // all that comes through one feed is of one kind
        }
        if (!(mutation instanceof Mutation.Put put) || admitted.test(put.session())) {
          if (!limits.admits(mutation)) {
            refused = true;
            counters.refused();
          } else if (add(batch, mutation)) {
            moved = true;
            inFlight.add(mutation);
          } else {
            break;
          }
        }
        next.remove();
        bytes -= weight(mutation);
      }
      counters.depth(waiting.size());
      return moved;
    }
  }

  /** The batch that took from here was committed. */
  void committed() {
    synchronized (waiting) {
      inFlight.clear();
    }
  }

  /** False if the batch is full. What no batch can carry counts as carried: it is lost. */
  private boolean add(BatchBuilder batch, Mutation mutation) {
    try {
      return batch.add(mutation);
    } catch (IllegalArgumentException e) {
      counters.unfit();
      log.error("{}: A change cannot be encoded and is not replicated: {}", name, e.getMessage());
      return true;
    }
  }

  /** Whether changes were dropped and there is room again; says so once. */
  boolean hasRoomAgain() {
    synchronized (waiting) {
      boolean caughtUp =
          waiting.size() <= Math.min(CAUGHT_UP, maxKeys / 2) && bytes <= MAX_BYTES / 2;
      boolean room = dropped && !closed && caughtUp;
      dropped &= !room;
      return room;
    }
  }

  /** Whether records were refused for the table's limits since this was asked last. */
  public boolean takeRefused() {
    synchronized (waiting) {
      boolean was = refused;
      refused = false;
      return was;
    }
  }

  boolean isEmpty() {
    synchronized (waiting) {
      return waiting.isEmpty();
    }
  }

  /** Drops what waits and takes nothing more: the term is over, or the feed was stopped. */
  void close() {
    synchronized (waiting) {
      closed = true;
      releaseUncommitted();
      inFlight.clear();
      waiting.clear();
      bytes = 0;
      counters.depth(0);
    }
  }

  /** A record in flight is superseded by a queued change of its key or a clear of its scope. */
  private void releaseUncommitted() {
    Stream.concat(
            inFlight.stream()
                .filter(each -> !waiting.containsKey(keyOf(each)))
                .filter(each -> !waiting.containsKey(each.scope())),
            waiting.values().stream())
        .forEach(
            mutation -> {
              if (mutation instanceof Mutation.Put put) {
                uncommitted.accept(put.session());
              }
            });
  }

  /** Whether it takes nothing more. */
  boolean isClosed() {
    synchronized (waiting) {
      return closed;
    }
  }

  /** A clear says all of its scope; and it has to go before what comes after it. */
  private void forget(Scope scope) {
    for (Iterator<Mutation> next = waiting.values().iterator(); next.hasNext(); ) {
      Mutation mutation = next.next();
      if (mutation.scope().equals(scope)) {
        next.remove();
        bytes -= weight(mutation);
      }
    }
  }

  static Kind kindOf(Mutation mutation) {
    return keyOf(mutation) instanceof SessionKey key ? key.kind() : mutation.scope().kind();
  }

  private static Object keyOf(Mutation mutation) {
    if (mutation instanceof Mutation.Put put) {
      return put.session().key();
    }
    return mutation instanceof Mutation.Delete delete ? delete.key() : mutation.scope();
  }

  private static int weight(Mutation mutation) {
    if (!(mutation instanceof Mutation.Put put)) {
      return OVERHEAD;
    }
    return OVERHEAD + RecordCodec.size(put.session());
  }
}
