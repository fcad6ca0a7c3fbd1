package io.ssyncd.node.clock;

import io.ssyncd.node.internal.HostClock;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import io.ssyncd.table.packed.UsedTimes;
import java.util.AbstractList;
import java.util.Arrays;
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
 * A view of the replicated state that converts the timestamps of kernel records to this host's
 * clock. Digests still describe the unconverted records. Thread-safe.
 *
 * @param aheadMs how far a kind's stored timestamps are ahead of those in this view
 * @param aheadOfEndpointMs how far they are ahead of those of the local endpoint
 */
public record ClockAdjustedTableView(
    Supplier<TableView> table,
    ToLongFunction<Kind> aheadMs,
    ToLongFunction<Kind> aheadOfEndpointMs,
    HostClock clock,
    boolean isLastKnown)
    implements TableView {
  public ClockAdjustedTableView(MemberRuntime runtime, TableView table, ToLongFunction<Kind> ms) {
    this(() -> table, ms, ms, runtime.hostClock(), /* isLastKnown= */ false);
  }

  /** Creates a last-known view of whichever state the supplier returns at each access. */
  public static TableView ofLastKnown(
      MemberRuntime runtime, Supplier<TableView> table, ToLongFunction<Kind> ms) {
    return new ClockAdjustedTableView(table, ms, ms, runtime.hostClock(), /* isLastKnown= */ true);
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
  public OptionalLong deletionsKnownSinceMs() {
    return shift(table.get().deletionsKnownSinceMs(), -aheadMs.applyAsLong(StickTableClock.KIND));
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
    OptionalLong at = table.get().clearedOrPurgedAtMs(scope);
    return scope.kind().isProxy() ? at : shift(at, offsetFromClusterTimeMs(scope.kind()));
  }

  /**
   * Returns how far this host's timestamps for a record kind are ahead of cluster time, which is
   * the median of all members' clocks.
   */
  private long offsetFromClusterTimeMs(Kind kind) {
    long aheadOfMedianMs =
        clock.offsetFromClusterTimeMillis()
            + (kind.hasMonotonicTimestamps() ? clock.behindMillis() : 0);
    long aheadOfLeaderMs = -aheadMs.applyAsLong(kind);
    if (kind.ignoresClockSteps()) {
      long driftMs =
          clock.unsteppedMillis() + aheadOfEndpointMs.applyAsLong(kind) - clock.clusterTimeMillis();
      return aheadOfLeaderMs + (Math.abs(driftMs) < HostClock.LEAST_JUMP.toMillis() ? 0 : driftMs);
    }
    // HostClock rounds a small offset from the members' median clock to zero. The offset from the
    // leader's clock is more precise, so use it in place of that zero, unless it is as large as a
    // clock jump (LEAST_JUMP).
    return aheadOfMedianMs == 0 && Math.abs(aheadOfLeaderMs) < HostClock.LEAST_JUMP.toMillis()
        ? aheadOfLeaderMs
        : aheadOfMedianMs;
  }

  @Override
  public Map<SessionRecord, Integer> groups(Scope scope) {
    return aheadMs.applyAsLong(scope.kind()) == 0
        ? table.get().groups(scope)
        : TableView.super.groups(scope);
  }

  /**
   * Returns the leader's view of the replicated state. Record timestamps are left unchanged,
   * because they already come from the leader's clock. Only the stored times of operators' {@code
   * clear} and {@code purge} commands are converted to the records' clock.
   */
  public static TableView createForLeader(
      MemberRuntime runtime, TableView table, LeaderClockOffset offset) {
    return new ClockAdjustedTableView(
        () -> table, kind -> 0, offset::aheadMs, runtime.hostClock(), /* isLastKnown= */ false);
  }

  @Override
  public List<SessionRecord> records(Scope scope) {
    List<SessionRecord> held = table.get().records(scope);
    long ahead = aheadMs.applyAsLong(scope.kind());
    if (scope.kind().isProxy() || ahead == 0) {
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
    long ahead = scope.kind().isProxy() ? 0 : aheadMs.applyAsLong(scope.kind());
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
