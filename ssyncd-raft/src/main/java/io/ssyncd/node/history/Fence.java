package io.ssyncd.node.history;

import io.ssyncd.log.Entry;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Determines from the Raft log alone which entries took effect, using the same rules for duplicate
 * and stale entries as {@link io.ssyncd.table.SessionTable}. If the log starts in the middle of an
 * epoch, the first batch is assumed valid until a batch from a later epoch proves it stale.
 */
final class Fence {
  private static final int MAX_REQUESTS = 4096;

  private final Set<UUID> requests = new LinkedHashSet<>();
  private long first;
  private long epoch;
  private long sequence;
  private @Nullable String ingester;
  private boolean believed;

  /**
   * @param first the oldest index that the Raft log still contains
   */
  Fence(long first) {
    this.first = first;
  }

  /** Returns whether a batch took effect, and advances the expected sequence number if so. */
  boolean passes(Entry.Batch batch) {
    if (!believed && epoch == 0) {
      return believe(batch);
    }
    boolean inTurn =
        batch.epoch() == epoch
            && batch.ingester().equals(ingester)
            && batch.sequence() == sequence + 1;
    if (inTurn) {
      sequence = batch.sequence();
    }
    return inTurn;
  }

  /**
   * Returns whether this batch proves that the batches at the start of the log were stale. If so,
   * discards the epoch assumed from them.
   */
  boolean refutes(Entry.Batch batch) {
    boolean refuted = believed && batch.epoch() > epoch && batch.epoch() < first;
    if (refuted) {
      epoch = 0;
      believed = false;
    }
    return refuted;
  }

  private boolean believe(Entry.Batch batch) {
    believed = true;
    epoch = batch.epoch();
    sequence = batch.sequence();
    ingester = batch.ingester();
    return true;
  }

  /** Records a request ID and returns whether this is its first occurrence. */
  boolean passes(UUID request) {
    if (!requests.add(request)) {
      return false;
    }
    if (requests.size() > MAX_REQUESTS) {
      requests.remove(requests.iterator().next());
    }
    return true;
  }

  /**
   * Starts a new epoch. Called for an effective OPEN entry and at the end of a snapshot restore.
   */
  void opened(long index, @Nullable String by) {
    epoch = index;
    sequence = 0;
    ingester = by;
    believed = false;
  }
}
