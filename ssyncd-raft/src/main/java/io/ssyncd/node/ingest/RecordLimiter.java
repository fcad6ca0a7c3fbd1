package io.ssyncd.node.ingest;

import io.ssyncd.log.EntryCodec;
import io.ssyncd.log.RecordCodec;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.SessionTable;
import java.util.Arrays;
import java.util.List;

/**
 * Limits the number of replicated records per kind, and the total size of all records. The leader
 * enforces the limits before it proposes, because replicas would diverge if they rejected committed
 * entries. Deletions are always admitted, and so are updates that do not enlarge a record.
 *
 * <p>Only the ingest thread may call {@link #admitIfWithinRecordLimit} and {@link
 * #resetForNewBatch}; the other methods are thread-safe.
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

  /**
   * @param maxBytes the limit on {@link SessionTable#recordBytes}. The size is checked once per
   *     batch, so the records can exceed it by one batch.
   */
  public RecordLimiter(NodeConfig.Limits initialLimits, long maxBytes, SessionTable table) {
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

  /**
   * Starts counting the records that a new batch adds. All earlier batches must already be applied,
   * so that the replicated state includes them.
   */
  void resetForNewBatch() {
    Arrays.fill(addedInBatch, 0);
    Arrays.fill(room, UNKNOWN);
    atSizeLimit = sizeLimit.used() >= sizeLimit.max();
  }

  /** Returns whether a change fits within the limits, and counts it as rejected otherwise. */
  boolean admitIfWithinRecordLimit(Mutation mutation) {
    if (!(mutation instanceof Mutation.Put put)) {
      return true;
    }
    SessionRecord record = put.session();
    Kind kind = record.key().kind();
    CapacityLimit count = countLimit(kind);
    if (room[kind.ordinal()] == UNKNOWN) {
      room[kind.ordinal()] = count.max() - count.used();
    }
    if (!atSizeLimit && room[kind.ordinal()] >= EntryCodec.MAX_MUTATIONS) {
      return true;
    }
    SessionRecord existing = table.get(record.key());
    if (atSizeLimit
        && (existing == null || RecordCodec.size(record) > RecordCodec.size(existing))) {
      sizeLimit.recordRejection();
      return false;
    }
    if (existing != null) {
      return true;
    }
    if (count.used() + addedInBatch[kind.ordinal()] >= count.max()) {
      count.recordRejection();
      return false;
    }
    addedInBatch[kind.ordinal()]++;
    return true;
  }
}
