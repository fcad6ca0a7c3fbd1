package io.ssyncd.node.diff;

import io.ssyncd.log.Entry;
import io.ssyncd.log.Outcome;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.table.SessionTable;
import io.ssyncd.table.TableListener;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Holds frozen copies of the replicated state, so that two members can compare their records at the
 * same log index. There are at most {@value #MAX_COMPARISONS} copies, and each is released one
 * minute after its last use.
 *
 * <p>A copy needs about 10 MB of references per million records, and keeps deleted records in
 * memory. Thread-safe.
 */
final class ActiveReplicaComparisons implements TableListener {
  /** The maximum number of comparisons in which a member takes part at once. */
  static final int MAX_COMPARISONS = 2;

  private static final Duration IDLE_TIMEOUT = Duration.ofMinutes(1);

  private final MemberRuntime runtime;
  private final SessionTable table;
  private final Map<UUID, ActiveComparison> comparisons = new LinkedHashMap<>();

  private static final class ActiveComparison {
    private long usedNanos;
    private @Nullable ReplicatedStateCopy frozen;

    ActiveComparison(MemberRuntime runtime) {
      this.usedNanos = runtime.nanoTime();
    }
  }

  ActiveReplicaComparisons(MemberRuntime runtime, SessionTable table) {
    this.runtime = runtime;
    this.table = table;
  }

  /**
   * Registers a comparison with another member. The replicated state is copied when the log entry
   * whose request ID equals {@code comparisonId} is applied. Returns false if too many comparisons
   * are registered.
   */
  synchronized boolean tryRegisterComparison(UUID comparisonId) {
    releaseExpiredComparisons();
    if (!comparisons.containsKey(comparisonId) && comparisons.size() == MAX_COMPARISONS) {
      return false;
    }
    comparisons.computeIfAbsent(comparisonId, unused -> new ActiveComparison(runtime));
    return true;
  }

  /** Returns whether the comparison is registered and has not expired. */
  synchronized boolean isComparisonActive(UUID comparisonId) {
    return comparisons.containsKey(comparisonId);
  }

  /**
   * Returns the copy of the replicated state that was made for a comparison. Returns null if the
   * copy has not been made yet or was already released.
   */
  synchronized @Nullable ReplicatedStateCopy find(UUID comparisonId) {
    ActiveComparison known = comparisons.get(comparisonId);
    if (known == null) {
      return null;
    }
    known.usedNanos = runtime.nanoTime();
    return known.frozen;
  }

  synchronized void releaseComparison(UUID comparisonId) {
    comparisons.remove(comparisonId);
  }

  /** Releases the copies that have been unused for a minute. Call periodically. */
  synchronized void releaseExpiredComparisons() {
    long now = runtime.nanoTime();
    comparisons.values().removeIf(each -> now - each.usedNanos > IDLE_TIMEOUT.toNanos());
  }

  /**
   * Copies the replicated state if the applied log entry belongs to a registered comparison. Runs
   * on the thread that applies log entries, so the copy matches this log index exactly.
   */
  @Override
  public synchronized void applied(long index, @Nullable Entry entry, Outcome outcome) {
    if (comparisons.isEmpty() || !(entry instanceof Entry.Mark mark)) {
      return;
    }
    ActiveComparison known = comparisons.get(mark.request());
    if (known != null && known.frozen == null) {
      known.frozen = new ReplicatedStateCopy(table.copy(), describeReplicationMetadata());
    }
  }

  private String describeReplicationMetadata() {
    return "epoch "
        + table.epoch()
        + ", ingester "
        + table.ingester()
        + ", batch "
        + table.sequence()
        + ", started "
        + table.startedFeeds()
        + ", stopped "
        + table.stoppedFeeds();
  }
}
