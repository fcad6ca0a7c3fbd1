package io.ssyncd.node.ingest;

import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import io.ssyncd.table.packed.UsedTimes;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Lists the records of one table in the order in which it gives them up. One pass over the table
 * selects the next share of them, so each eviction costs the same whatever the table's size. Not
 * thread-safe.
 */
final class EvictionOrder {
  private static final int PASSES_PER_TABLE = 32;
  private static final int MIN_RECORDS_PER_PASS = 1024;

  /** A record's key, and its last use when it was selected. */
  record Candidate(SessionKey key, long usedMs) {}

  private final TableView state;
  private final Scope table;
  private final Deque<Candidate> candidates = new ArrayDeque<>();
  private boolean newestFirst;

  /** The applied index at which a pass found no record to select. */
  private long exhaustedIndex = -1;

  EvictionOrder(TableView state, Scope table) {
    this.state = state;
    this.table = table;
  }

  /**
   * Returns the next record to evict, or null if all are excluded. The state must not change
   * between the calls for one batch.
   *
   * @param keepsOldest whether the most recently used records go first
   * @param excluded selects the keys that the current batch already changes
   */
  @Nullable Candidate peek(boolean keepsOldest, Predicate<SessionKey> excluded) {
    if (keepsOldest != newestFirst) {
      newestFirst = keepsOldest;
      candidates.clear();
    }
    while (!candidates.isEmpty() && !isCurrent(candidates.element(), excluded)) {
      candidates.remove();
    }
    long index = state.appliedIndex();
    if (candidates.isEmpty() && index != exhaustedIndex) {
      select(excluded);
      exhaustedIndex = candidates.isEmpty() ? index : -1;
    }
    return candidates.peek();
  }

  private boolean isCurrent(Candidate candidate, Predicate<SessionKey> excluded) {
    SessionRecord record = excluded.test(candidate.key()) ? null : state.get(candidate.key());
    return record != null && record.usedMs() == candidate.usedMs();
  }

  private void select(Predicate<SessionKey> excluded) {
    List<SessionRecord> records = state.records(table);
    long sign = newestFirst ? -1 : 1;
    long[] ranks = UsedTimes.of(records);
    Arrays.setAll(ranks, i -> sign * ranks[i]);
    long[] sorted = ranks.clone();
    Arrays.sort(sorted);
    // The keys decide between equal times, because the order of the records is random.
    Comparator<Candidate> order =
        Comparator.<Candidate>comparingLong(each -> sign * each.usedMs())
            .thenComparing(Candidate::key, SessionKey::order);
    int step = Math.max(MIN_RECORDS_PER_PASS, ranks.length / PASSES_PER_TABLE);
    for (int first = 0; first < ranks.length && candidates.isEmpty(); first += step) {
      long lastRank = sorted[Math.min(first + step, sorted.length) - 1];
      IntStream.range(0, ranks.length)
          .filter(i -> ranks[i] <= lastRank)
          .mapToObj(records::get)
          .filter(record -> !excluded.test(record.key()))
          .map(record -> new Candidate(record.key(), record.usedMs()))
          .sorted(order)
          .limit(step)
          .forEach(candidates::add);
    }
  }
}
