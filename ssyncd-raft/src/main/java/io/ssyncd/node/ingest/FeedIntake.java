package io.ssyncd.node.ingest;

import io.ssyncd.log.concurrent.FairQueue;
import io.ssyncd.log.entry.BatchBuilder;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.node.Intake;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Queues the local changes of one proxy or group of kernel tables for the Raft log, during one
 * leader term. Holds the latest change per key in a {@link FairQueue}.
 *
 * <p>A full queue drops changes to new keys and changes that enlarge a record, apart from those
 * that fit into the reserve of the {@code FairQueue}. Once the queue has mostly drained, all local
 * records are compared with the replicated state (a full resync).
 *
 * <p>An overflow keeps the changes that are already queued. Otherwise a table that is larger than
 * the queue could never be replicated completely.
 */
public final class FeedIntake implements Intake {
  /** The maximum number of keys with a queued change. */
  public static final int MAX_KEYS = 262_144;

  /**
   * The maximum estimated size of the queued changes, in bytes. {@link #MAX_KEYS} alone would not
   * limit memory enough, because kernel records can be large.
   */
  static final long MAX_BYTES = 96L * 1024 * 1024;

  private static final int RESYNC_THRESHOLD = MAX_KEYS / 8;
  private static final int ENTRY_OVERHEAD_BYTES = 160;
  private static final Logger log = LoggerFactory.getLogger(FeedIntake.class);

  private final String name;
  private final TableView table;
  private final int maxKeys;
  private final IngestQueueCounters counters;
  private final Runnable onChangeQueued;
  private final Runnable onReplaced;

  private final FairQueue<Object, Mutation> pending =
      new FairQueue<>(
          key -> key instanceof SessionKey each ? each.scopeName() : ((Scope) key).name(),
          this::mayOvertake);

  /** The changes from this queue that are in the batch awaiting its commit. */
  private final List<Mutation> inFlight = new ArrayList<>();

  private final Basis basis;
  private Predicate<SessionKey> isBeingErased = key -> false;

  private Function<SessionRecord, Optional<SessionRecord>> recordFilter = Optional::of;
  private Consumer<SessionRecord> uncommitted = record -> {};
  private Runnable onFullBatch = () -> {};
  private volatile ToLongFunction<Kind> aheadMs = kind -> 0;
  private long bytes;
  private boolean overflowed;
  private boolean refused;
  private volatile boolean closed;

  /**
   * @param name the source's name, for log messages
   * @param onChangeQueued called on the source's thread after a change is queued
   * @param onReplaced called on the source's thread when the proxy has restarted or a kernel table
   *     needs its records written back
   */
  public FeedIntake(
      String name,
      TableView table,
      int maxKeys,
      IngestQueueCounters counters,
      Runnable onChangeQueued,
      Runnable onReplaced) {
    this.name = name;
    this.table = table;
    this.basis = new Basis(table, this::dropRecords);
    this.maxKeys = maxKeys;
    this.counters = counters;
    this.onChangeQueued = onChangeQueued;
    this.onReplaced = onReplaced;
  }

  /**
   * Sets a filter that each queued record passes when it is moved into a batch. The filter returns
   * the version to propose, or empty to drop the record.
   */
  public void setRecordFilter(Function<SessionRecord, Optional<SessionRecord>> filter) {
    synchronized (pending) {
      recordFilter = filter;
    }
  }

  /**
   * Sets the callback that receives the records that may be uncommitted when the queue closes, and
   * any records offered later. The callback must not block.
   */
  public void setHandlerForRecordsPendingAtClose(Consumer<SessionRecord> receiver) {
    synchronized (pending) {
      uncommitted = receiver;
    }
  }

  /**
   * Selects the purged or cleared keys that the source's proxy still has. Their records are
   * dropped.
   */
  public void setKeysBeingErased(Predicate<SessionKey> keys) {
    synchronized (pending) {
      isBeingErased = keys;
    }
  }

  /** Sets how far the timestamps in the log are ahead of the queued ones. */
  public void setClockOffset(ToLongFunction<Kind> offsetMs) {
    aheadMs = offsetMs;
  }

  /**
   * Works like {@link #offer}, but keeps an already queued record that is at least as new.
   *
   * @param authorsBasis see {@link Basis}
   * @param forgottenIndex supplies the lowest basis that can still be checked
   */
  boolean enqueueIfNewer(Mutation.Put put, long authorsBasis, LongSupplier forgottenIndex) {
    synchronized (pending) {
      basis.advance();
      if (table.isOvertaken(put.session().key(), authorsBasis)) {
        return true;
      }
      if (authorsBasis < forgottenIndex.getAsLong()) {
        return false;
      }
      boolean outdated =
          pending.get(keyOf(put)) instanceof Mutation.Put queued
              && queued.session().usedMs() >= put.session().usedMs();
      if (!outdated && !enqueue(put)) {
        return false;
      }
    }
    onChangeQueued.run();
    return true;
  }

  @Override
  public boolean offer(Mutation mutation) {
    synchronized (pending) {
      basis.advance();
      if (mutation instanceof Mutation.Put put && isBeingErased.test(put.session().key())) {
        return true;
      }
      if (!enqueue(mutation)) {
        return false;
      }
    }
    onChangeQueued.run();
    return true;
  }

  private boolean enqueue(Mutation mutation) {
    if (closed) {
      if (mutation instanceof Mutation.Put put) {
        uncommitted.accept(put.session());
      }
      return true;
    }
    if (mutation instanceof Mutation.ClearScope clear) {
      // The deletion must be committed before any change that is queued after it.
      dropPendingChanges(each -> each.scope().equals(clear.scope()));
    }
    Object key = keyOf(mutation);
    Mutation before = pending.get(key);
    int addedBytes = estimateBytes(mutation) - (before == null ? 0 : estimateBytes(before));
    if (addedBytes > 0 && !pending.admits(key, fill(before, addedBytes))) {
      markOverflowedAndWarn();
      return false;
    }
    pending.put(key, mutation);
    bytes += addedBytes;
    if (before == null && pending.size() == EntryCodec.MAX_MUTATIONS) {
      onFullBatch.run();
    }
    publishDepth();
    return true;
  }

  /** Returns the share of the limits that precede the last key or byte of a change. */
  private double fill(@Nullable Mutation replaced, int addedBytes) {
    double keys = replaced == null ? (double) pending.size() / maxKeys : 0;
    return Math.max(keys, (bytes + addedBytes - 1.0) / MAX_BYTES);
  }

  /** Selects the established clients. No change may overtake the deletion of its whole table. */
  private boolean mayOvertake(Object key) {
    return key instanceof SessionKey each
        && !pending.containsKey(each.scope())
        && table.get(each) != null;
  }

  /** A closed queue must not publish, because its successor shares the counters. */
  private void publishDepth() {
    if (!closed) {
      counters.setQueueDepth(pending.size());
    }
  }

  private void markOverflowedAndWarn() {
    if (!overflowed) {
      overflowed = true;
      counters.countOverflow();
      log.warn(
          "{}: The ingest queue is full ({} changes). New changes are dropped until it drains, and"
              + " a full resync follows.",
          name,
          pending.size());
    }
  }

  @Override
  public TableView table() {
    return table;
  }

  @Override
  public void replaced() {
    onReplaced.run();
  }

  /**
   * Moves queued changes into a batch until the batch is full, and drops those that exceed a record
   * limit.
   *
   * @return whether any change was moved
   */
  boolean drainInto(BatchBuilder batch, RecordLimiter limits) {
    synchronized (pending) {
      basis.advance();
      boolean moved = false;
      while (!pending.isEmpty()) {
        Mutation mutation = pending.next().getValue();
        Mutation filtered =
            mutation instanceof Mutation.Put put
                ? recordFilter.apply(put.session()).map(Mutation.Put::new).orElse(null)
                : mutation;
        if (filtered != null) {
          Mutation logged = toLogged(filtered, limits);
          Admission admission = limits.admit(logged);
          if (admission == Admission.BATCH_FULL
              || (admission == Admission.ADMITTED && !addToBatchUnlessFull(batch, logged))) {
            break;
          }
          if (admission == Admission.ADMITTED) {
            moved = true;
            inFlight.add(filtered);
          } else if (admission == Admission.REFUSED) {
            refused = true;
            counters.countRefusedRecord();
          }
        }
        pending.removeNext();
        bytes -= estimateBytes(mutation);
      }
      publishDepth();
      return moved;
    }
  }

  /** Converts a change to the log's clock, and to a form that all members support. */
  private Mutation toLogged(Mutation mutation, RecordLimiter limits) {
    if (mutation instanceof Mutation.Put put) {
      return new Mutation.Put(put.session().later(aheadMs.applyAsLong(put.session().key().kind())));
    }
    return mutation instanceof Mutation.Delete delete && !limits.mayEvict()
        ? new Mutation.Delete(delete.key())
        : mutation;
  }

  /** Forgets the in-flight changes. Called after their batch was committed. */
  void onBatchCommitted() {
    synchronized (pending) {
      inFlight.clear();
    }
  }

  /**
   * Adds a change to the batch. A change that cannot be encoded is logged and dropped.
   *
   * @return false if the batch is full; true if the change was added or dropped
   */
  private boolean addToBatchUnlessFull(BatchBuilder batch, Mutation mutation) {
    try {
      return batch.add(mutation);
    } catch (IllegalArgumentException e) {
      counters.countOversizedChange();
      log.error("{}: A change cannot be encoded and is not replicated: {}", name, e.getMessage());
      return true;
    }
  }

  /**
   * Returns true if this queue has dropped changes in an overflow and has since drained enough for
   * the source to report all its records again. Returns true only once per overflow.
   */
  boolean clearOverflowFlagIfDrained() {
    synchronized (pending) {
      boolean caughtUp =
          pending.size() <= Math.min(RESYNC_THRESHOLD, maxKeys / 2) && bytes <= MAX_BYTES / 2;
      boolean recovered = overflowed && !closed && caughtUp;
      overflowed &= !recovered;
      return recovered;
    }
  }

  public boolean wasRecordLimitHitSinceLastCheck() {
    synchronized (pending) {
      boolean was = refused;
      refused = false;
      return was;
    }
  }

  /** Sets the callback that runs when {@link #holdsFullBatch} becomes true. It must not block. */
  void setFullBatchListener(Runnable listener) {
    synchronized (pending) {
      onFullBatch = listener;
    }
  }

  boolean holdsFullBatch() {
    synchronized (pending) {
      return pending.size() >= EntryCodec.MAX_MUTATIONS;
    }
  }

  boolean isEmpty() {
    synchronized (pending) {
      basis.advance();
      return pending.isEmpty();
    }
  }

  /**
   * Closes the queue and passes its uncommitted records to the handler from {@link
   * #setHandlerForRecordsPendingAtClose}. Called when the term ends or replication is stopped.
   */
  void close() {
    synchronized (pending) {
      if (closed) {
        return;
      }
      closed = true;
      basis.advance();
      reportUncommittedRecords();
      pending.clear();
      bytes = 0;
      counters.setQueueDepth(0);
    }
  }

  /**
   * Passes all records that may be uncommitted, both queued and already proposed, to the handler
   * from {@link #setHandlerForRecordsPendingAtClose}. Skips a proposed record if a queued change
   * has since replaced or deleted it.
   */
  private void reportUncommittedRecords() {
    Stream.concat(
            inFlight.stream()
                .filter(each -> !pending.containsKey(keyOf(each)))
                .filter(each -> !pending.containsKey(each.scope())),
            pending.values())
        .forEach(
            mutation -> {
              if (mutation instanceof Mutation.Put put) {
                uncommitted.accept(put.session());
              }
            });
  }

  /**
   * Returns whether the queued changes were dropped, as at the end of the term. They are still
   * committed after the source has merely been stopped. Never blocks.
   */
  public boolean isClosed() {
    return closed;
  }

  private void dropRecords(Predicate<SessionKey> keys) {
    Predicate<Mutation> overtaken =
        each -> each instanceof Mutation.Put put && keys.test(put.session().key());
    dropPendingChanges(overtaken);
    inFlight.removeIf(overtaken);
    publishDepth();
  }

  private void dropPendingChanges(Predicate<Mutation> obsolete) {
    pending.removeIf((key, mutation) -> obsolete.test(mutation));
    bytes = pending.values().mapToLong(FeedIntake::estimateBytes).sum();
  }

  private static Object keyOf(Mutation mutation) {
    if (mutation instanceof Mutation.Put put) {
      return put.session().key();
    }
    return mutation instanceof Mutation.Delete delete ? delete.key() : mutation.scope();
  }

  private static int estimateBytes(Mutation mutation) {
    if (!(mutation instanceof Mutation.Put put)) {
      return ENTRY_OVERHEAD_BYTES;
    }
    return ENTRY_OVERHEAD_BYTES + RecordCodec.size(put.session());
  }
}
