package io.ssyncd.node.ingest;

import io.ssyncd.log.entry.BatchBuilder;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.peer.TableCapacity;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.state.SessionTable;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Limits the number of replicated records per kind, and the total size of all records. The leader
 * enforces the limits before it proposes, because replicas would diverge if they rejected committed
 * entries. Deletions are always admitted, and so are updates that do not enlarge a record. Stick
 * tables evict instead of refusing once all members support that; see {@link StickTableBounds}.
 *
 * <p>Only the ingest thread may call {@link #admit} and {@link #startBatch}; the other methods are
 * thread-safe.
 */
public final class RecordLimiter {
  private static final long UNKNOWN = Long.MIN_VALUE;

  private volatile NodeConfig.Limits limits;
  private final SessionTable table;
  private final List<CapacityLimit> countLimits;
  private final CapacityLimit sizeLimit;
  private final int[] addedInBatch = new int[Kind.values().length];

  /**
   * How many records of each kind this batch may add, or {@link #UNKNOWN} until it has one of that
   * kind.
   */
  private final long[] room = new long[Kind.values().length];

  private boolean atSizeLimit;
  private final StickTableBounds stickTables;

  /** Null while a member does not support evictions. */
  private StickTableBounds.@Nullable Batch stickTablesInBatch;

  /**
   * @param maxBytes the limit on {@link SessionTable#recordBytes}. The size is checked once per
   *     batch, so the records can exceed it by one batch.
   * @param capacities gives each stick table's capacity; it must be thread-safe and never block
   */
  public RecordLimiter(
      NodeConfig.Limits initialLimits,
      long maxBytes,
      SessionTable table,
      Function<Scope, TableCapacity> capacities) {
    this.stickTables = new StickTableBounds(table, capacities);
    this.limits = initialLimits;
    this.table = table;
    this.countLimits =
        Arrays.stream(Kind.values())
            .map(kind -> new CapacityLimit(() -> table.count(kind), () -> limits.most(kind)))
            .toList();
    this.sizeLimit = new CapacityLimit(table::recordBytes, () -> maxBytes);
  }

  public void reconfigure(NodeConfig.Limits next) {
    limits = next;
  }

  public CapacityLimit countLimit(Kind kind) {
    return countLimits.get(kind.ordinal());
  }

  /** Returns the limit on the bytes that all records together occupy in a snapshot. */
  public CapacityLimit sizeLimit() {
    return sizeLimit;
  }

  /**
   * Returns whether there is enough space to retry the rejected records of a kind, by reading them
   * again from the proxy or the kernel.
   */
  public boolean hasSpaceForRejectedRecords(Kind kind) {
    return !countLimit(kind).isFull() && !sizeLimit.isFull();
  }

  /** Returns whether stick tables have more records than their bounds allow. */
  boolean hasExcess() {
    return stickTables.hasExcess(limits.most(StickTableBounds.KIND));
  }

  /** Returns whether the current batch may contain evictions. */
  boolean mayEvict() {
    return stickTablesInBatch != null;
  }

  /**
   * Starts counting the records that a new batch adds. All earlier batches must already be applied,
   * so that the replicated state includes them.
   *
   * @param batch receives the evictions
   * @param mayEvict whether all members support evictions
   */
  void startBatch(BatchBuilder batch, boolean mayEvict) {
    stickTablesInBatch =
        mayEvict ? stickTables.startBatch(batch, limits.most(StickTableBounds.KIND)) : null;
    Arrays.fill(addedInBatch, 0);
    Arrays.fill(room, UNKNOWN);
    atSizeLimit = sizeLimit.used() >= sizeLimit.max();
  }

  /** Decides whether a change fits within the limits, and counts it if it is refused. */
  Admission admit(Mutation mutation) {
    if (!(mutation instanceof Mutation.Put put)) {
      return Admission.ADMITTED;
    }
    SessionRecord record = put.session();
    if (atSizeLimit && enlargesState(record)) {
      sizeLimit.recordRejection();
      return Admission.REFUSED;
    }
    Kind kind = record.key().kind();
    if (kind == StickTableBounds.KIND && stickTablesInBatch != null) {
      return stickTablesInBatch.admit(record);
    }
    CapacityLimit count = countLimit(kind);
    if (room[kind.ordinal()] == UNKNOWN) {
      room[kind.ordinal()] = count.max() - count.used();
    }
    if (room[kind.ordinal()] >= EntryCodec.MAX_MUTATIONS || table.get(record.key()) != null) {
      return Admission.ADMITTED;
    }
    if (count.used() + addedInBatch[kind.ordinal()] >= count.max()) {
      count.recordRejection();
      return Admission.REFUSED;
    }
    addedInBatch[kind.ordinal()]++;
    return Admission.ADMITTED;
  }

  private boolean enlargesState(SessionRecord record) {
    SessionRecord existing = table.get(record.key());
    return existing == null || RecordCodec.size(record) > RecordCodec.size(existing);
  }
}
