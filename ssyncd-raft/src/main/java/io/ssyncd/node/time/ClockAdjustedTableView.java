package io.ssyncd.node.time;

import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import io.ssyncd.table.packed.UsedTimes;
import java.util.AbstractList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * A view of the replicated state with the times of another clock. Digests still describe the
 * unconverted records. Thread-safe.
 *
 * @param aheadMs how far a kind's stored times are ahead of those in this view
 */
record ClockAdjustedTableView(
    Supplier<TableView> table, ToLongFunction<Kind> aheadMs, ClusterTime time, boolean isLastKnown)
    implements TableView {
  @Override
  public boolean hasGuessedTimes() {
    return !time.isKnown();
  }

  @Override
  public long storedTimeAheadMs(Kind kind) {
    return aheadMs.applyAsLong(kind);
  }

  @Override
  public @Nullable SessionRecord get(SessionKey key) {
    SessionRecord held = table.get().get(key);
    return held == null ? null : held.later(-aheadMs.applyAsLong(key.kind()));
  }

  @Override
  public OptionalLong droppedAtMs(SessionKey key) {
    return shift(table.get().droppedAtMs(key), -aheadMs.applyAsLong(key.kind()));
  }

  @Override
  public OptionalLong purgedAtMs(SessionKey key) {
    return shift(table.get().purgedAtMs(key), -aheadMs.applyAsLong(key.kind()));
  }

  @Override
  public long lastDeletionIndex() {
    return table.get().lastDeletionIndex();
  }

  @Override
  public boolean isOvertaken(SessionKey key, long basisIndex) {
    return table.get().isOvertaken(key, basisIndex);
  }

  @Override
  public OptionalLong evictedUpToMs(Scope scope) {
    return shift(table.get().evictedUpToMs(scope), -aheadMs.applyAsLong(scope.kind()));
  }

  private static OptionalLong shift(OptionalLong time, long ms) {
    return time.isEmpty() ? time : OptionalLong.of(time.getAsLong() + ms);
  }

  @Override
  public OptionalLong clearedOrPurgedAtMs(Scope scope) {
    return shift(table.get().clearedOrPurgedAtMs(scope), -aheadMs.applyAsLong(scope.kind()));
  }

  @Override
  public Map<SessionRecord, Integer> groups(Scope scope) {
    long ahead = aheadMs.applyAsLong(scope.kind());
    Map<SessionRecord, Integer> held = table.get().groups(scope);
    if (ahead == 0) {
      return held;
    }
    Map<SessionRecord, Integer> shifted = new HashMap<>();
    held.forEach((record, count) -> shifted.put(record.later(-ahead), count));
    return shifted;
  }

  @Override
  public List<SessionRecord> records(Scope scope) {
    List<SessionRecord> held = table.get().records(scope);
    long ahead = aheadMs.applyAsLong(scope.kind());
    if (ahead == 0) {
      return held;
    }
    return new ShiftedRecords(held, -ahead);
  }

  /** Converts lazily, because periodic checks read only the size or a few records. */
  private static final class ShiftedRecords extends AbstractList<SessionRecord>
      implements UsedTimes {
    private final List<SessionRecord> held;
    private final long shiftMs;

    ShiftedRecords(List<SessionRecord> held, long shiftMs) {
      this.held = held;
      this.shiftMs = shiftMs;
    }

    @Override
    public SessionRecord get(int index) {
      return held.get(index).later(shiftMs);
    }

    @Override
    public Iterator<SessionRecord> iterator() {
      return held.stream().map(record -> record.later(shiftMs)).iterator();
    }

    @Override
    public int size() {
      return held.size();
    }

    @Override
    public long[] usedTimesMs() {
      long[] times = UsedTimes.of(held);
      Arrays.setAll(times, i -> Math.max(0, times[i] + shiftMs));
      return times;
    }
  }

  @Override
  public Map<SessionRecord, Integer> countsByTarget(Scope scope) {
    return table.get().countsByTarget(scope);
  }

  @Override
  public void visitExpiryCandidates(
      Scope scope,
      long nowMs,
      ToLongFunction<SessionRecord> lifetimeMs,
      Predicate<SessionRecord> visitor) {
    long ahead = aheadMs.applyAsLong(scope.kind());
    table
        .get()
        .visitExpiryCandidates(
            scope, nowMs + ahead, lifetimeMs, record -> visitor.test(record.later(-ahead)));
  }

  @Override
  public SortedMap<Scope, Integer> counts() {
    return table.get().counts();
  }

  @Override
  public int count(Kind kind) {
    return table.get().count(kind);
  }

  @Override
  public SortedSet<Feed> startedFeeds() {
    return table.get().startedFeeds();
  }

  @Override
  public SortedSet<Feed> stoppedFeeds() {
    return table.get().stoppedFeeds();
  }

  @Override
  public long epoch() {
    return table.get().epoch();
  }

  @Override
  public @Nullable String ingester() {
    return table.get().ingester();
  }

  @Override
  public long appliedIndex() {
    return table.get().appliedIndex();
  }

  @Override
  public String digest() {
    return table.get().digest();
  }

  @Override
  public String digest(Scope scope) {
    return table.get().digest(scope);
  }
}
