package io.ssyncd.node.ingest;

import io.ssyncd.log.EntryCodec;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionKey;
import io.ssyncd.table.TableView;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Limits the number of replicated records per kind. The leader enforces the limits before it
 * proposes, because replicas would diverge if they rejected committed entries. Only new records are
 * rejected; existing ones may change.
 *
 * <p>Only the ingest thread may call {@link #admitIfWithinRecordLimit} and {@link
 * #resetForNewBatch}; the other methods are thread-safe.
 */
public final class RecordCountLimiter {
  /**
   * The fraction of the record limit below which rejected records are retried. When the record
   * count falls below this fraction, the records that were rejected at the limit are read again
   * from Pound or the kernel.
   */
  private static final double LOW_WATERMARK_RATIO = 0.95;

  private volatile NodeConfig.Limits limits;
  private final TableView table;
  private final AtomicLongArray dropped = new AtomicLongArray(Kind.values().length);
  private final int[] addedInBatch = new int[Kind.values().length];
  private final boolean[] nearLimit = new boolean[Kind.values().length];

  public RecordCountLimiter(NodeConfig.Limits limits, TableView table) {
    this.limits = limits;
    this.table = table;
  }

  /** Applies the limits of a reloaded configuration. */
  public void reconfigure(NodeConfig.Limits next) {
    limits = next;
  }

  /** Returns the configured maximum number of records of a kind. */
  public int maxRecords(Kind kind) {
    return limits.most(kind);
  }

  /** Returns the number of new records that were rejected because the limit was reached. */
  public long rejectedCount(Kind kind) {
    return dropped.get(kind.ordinal());
  }

  /** Returns whether the limit is reached, so that new records of this kind are rejected. */
  public boolean isFull(Kind kind) {
    return table.count(kind) >= maxRecords(kind);
  }

  /**
   * Returns whether the record count is below 95% of the record limit. There is then enough space
   * to retry the records that were rejected at the limit, by reading them again from Pound or the
   * kernel.
   */
  public boolean isRecordCountBelowLowWatermark(Kind kind) {
    return table.count(kind) < maxRecords(kind) * LOW_WATERMARK_RATIO;
  }

  /**
   * Starts counting the records that a new batch adds. All earlier batches must already be applied,
   * so that the replicated state's record count includes them.
   */
  void resetForNewBatch() {
    for (Kind kind : Kind.values()) {
      addedInBatch[kind.ordinal()] = 0;
      nearLimit[kind.ordinal()] = table.count(kind) + EntryCodec.MAX_MUTATIONS > maxRecords(kind);
    }
  }

  /** Returns whether a change fits within the record limit, and counts it as rejected otherwise. */
  boolean admitIfWithinRecordLimit(Mutation mutation) {
    if (!(mutation instanceof Mutation.Put put)) {
      return true;
    }
    SessionKey key = put.session().key();
    Kind kind = key.kind();
    if (!nearLimit[kind.ordinal()] || table.get(key) != null) {
      return true;
    }
    if (table.count(kind) + addedInBatch[kind.ordinal()] >= maxRecords(kind)) {
      dropped.incrementAndGet(kind.ordinal());
      return false;
    }
    addedInBatch[kind.ordinal()]++;
    return true;
  }
}
