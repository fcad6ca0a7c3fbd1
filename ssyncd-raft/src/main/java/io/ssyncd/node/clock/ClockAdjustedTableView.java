package io.ssyncd.node.clock;

import io.ssyncd.node.HostClock;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.AbstractList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * A view of the replicated state that converts the timestamps of kernel records to this host's
 * clock. Digests still describe the unconverted records. Thread-safe.
 */
public final class ClockAdjustedTableView implements TableView {
  private final Supplier<TableView> table;
  private final LongSupplier aheadMs;
  private final HostClock clock;
  private final boolean lastKnown;

  /**
   * @param aheadMs supplies how far the clock that timestamped the records is ahead of this host's
   *     clock
   */
  public ClockAdjustedTableView(MemberRuntime runtime, TableView table, LongSupplier aheadMs) {
    this(table, aheadMs, runtime.hostClock());
  }

  ClockAdjustedTableView(TableView table, LongSupplier aheadMs, HostClock clock) {
    this(() -> table, aheadMs, clock, /* lastKnown= */ false);
  }

  private ClockAdjustedTableView(
      Supplier<TableView> table, LongSupplier aheadMs, HostClock clock, boolean lastKnown) {
    this.clock = clock;
    this.table = table;
    this.aheadMs = aheadMs;
    this.lastKnown = lastKnown;
  }

  /** Creates a last-known view of whichever state the supplier returns at each access. */
  public static TableView ofLastKnown(
      MemberRuntime runtime, Supplier<TableView> table, LongSupplier aheadMs) {
    return new ClockAdjustedTableView(table, aheadMs, runtime.hostClock(), /* lastKnown= */ true);
  }

  @Override
  public boolean isLastKnown() {
    return lastKnown;
  }

  @Override
  public @Nullable SessionRecord get(SessionKey key) {
    SessionRecord held = table.get().get(key);
    return held == null ? null : held.later(-aheadMs.getAsLong());
  }

  @Override
  public OptionalLong droppedAtMs(SessionKey key) {
    OptionalLong at = table.get().droppedAtMs(key);
    return at.isEmpty() ? at : OptionalLong.of(at.getAsLong() - aheadMs.getAsLong());
  }

  @Override
  public OptionalLong deletionsKnownSinceMs() {
    OptionalLong at = table.get().deletionsKnownSinceMs();
    return at.isEmpty() ? at : OptionalLong.of(at.getAsLong() - aheadMs.getAsLong());
  }

  @Override
  public OptionalLong clearedOrPurgedAtMs(Scope scope) {
    OptionalLong at = table.get().clearedOrPurgedAtMs(scope);
    return at.isEmpty() || scope.kind().isProxy()
        ? at
        : OptionalLong.of(at.getAsLong() + offsetFromClusterTimeMs(scope.kind()));
  }

  /**
   * Returns how far this host's timestamps for a record kind are ahead of cluster time, which is
   * the median of all members' clocks.
   */
  private long offsetFromClusterTimeMs(Kind kind) {
    long aheadOfMedianMs =
        clock.offsetFromClusterTimeMillis()
            + (kind.hasMonotonicTimestamps() ? clock.behindMillis() : 0);
    long aheadOfLeaderMs = -aheadMs.getAsLong();
    // HostClock rounds a small offset from the members' median clock to zero. The offset from the
    // leader's clock is more precise, so use it in place of that zero, unless it is as large as a
    // clock jump (LEAST_JUMP).
    return aheadOfMedianMs == 0 && Math.abs(aheadOfLeaderMs) < HostClock.LEAST_JUMP.toMillis()
        ? aheadOfLeaderMs
        : aheadOfMedianMs;
  }

  @Override
  public Map<SessionRecord, Integer> groups(Scope scope) {
    return aheadMs.getAsLong() == 0 ? table.get().groups(scope) : TableView.super.groups(scope);
  }

  /**
   * Returns the leader's view of the replicated state. Record timestamps are left unchanged,
   * because they already come from the leader's clock. Only the stored times of operators' {@code
   * clear} and {@code purge} commands are converted to this host's clock.
   */
  public static TableView createForLeader(MemberRuntime runtime, TableView table) {
    return new ClockAdjustedTableView(runtime, table, () -> 0);
  }

  @Override
  public List<SessionRecord> records(Scope scope) {
    List<SessionRecord> held = table.get().records(scope);
    long ahead = aheadMs.getAsLong();
    return scope.kind().isProxy() || ahead == 0 ? held : new ShiftedRecords(held, -ahead);
  }

  /**
   * Converts each record on access, because periodic checks read only the size or a few records.
   */
  private static final class ShiftedRecords extends AbstractList<SessionRecord> {
    private final List<SessionRecord> records;
    private final long shiftMs;

    ShiftedRecords(List<SessionRecord> records, long shiftMs) {
      this.records = records;
      this.shiftMs = shiftMs;
    }

    @Override
    public SessionRecord get(int index) {
      return records.get(index).later(shiftMs);
    }

    @Override
    public Iterator<SessionRecord> iterator() {
      return records.stream().map(record -> record.later(shiftMs)).iterator();
    }

    @Override
    public int size() {
      return records.size();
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
    long ahead = scope.kind().isProxy() ? 0 : aheadMs.getAsLong();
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
