package io.ssyncd.table.state;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** An immutable copy-on-write view of one kind's records. Its digest covers only those. */
final class FrozenRecords implements TableView {
  private final Kind kind;
  private final Map<String, PackedRecordList> byName = new HashMap<>();
  private final SortedSet<Feed> startedFeeds;
  private final SortedSet<Feed> stoppedFeeds;
  private final long epoch;
  private final @Nullable String ingester;
  private final long appliedIndex;

  FrozenRecords(TableState state, Kind kind) {
    this.kind = kind;
    state.scopes.stores(kind).forEach(each -> byName.put(each.scope().name(), each.records()));
    startedFeeds = Collections.unmodifiableSortedSet(new TreeSet<>(state.startedFeeds));
    stoppedFeeds = Collections.unmodifiableSortedSet(new TreeSet<>(state.stoppedFeeds));
    epoch = state.epoch;
    ingester = state.ingester;
    appliedIndex = state.appliedIndex;
  }

  private @Nullable PackedRecordList find(Kind wanted, String name) {
    return wanted == kind ? byName.get(name) : null;
  }

  @Override
  public @Nullable SessionRecord get(SessionKey key) {
    PackedRecordList records = find(key.kind(), key.scopeName());
    return records == null ? null : records.find(key);
  }

  @Override
  public List<SessionRecord> records(Scope scope) {
    PackedRecordList records = find(scope.kind(), scope.name());
    return records == null ? List.of() : records;
  }

  @Override
  public SortedMap<Scope, Integer> counts() {
    SortedMap<Scope, Integer> counts = new TreeMap<>();
    byName.values().forEach(each -> counts.put(each.scope(), each.size()));
    return Collections.unmodifiableSortedMap(counts);
  }

  @Override
  public int count(Kind wanted) {
    return wanted == kind ? (int) Lists.sum(byName.values(), PackedRecordList::size) : 0;
  }

  @Override
  public SortedSet<Feed> startedFeeds() {
    return startedFeeds;
  }

  @Override
  public SortedSet<Feed> stoppedFeeds() {
    return stoppedFeeds;
  }

  @Override
  public long epoch() {
    return epoch;
  }

  @Override
  public @Nullable String ingester() {
    return ingester;
  }

  @Override
  public long appliedIndex() {
    return appliedIndex;
  }

  @Override
  public String digest() {
    return TableDigest.toHex(Lists.sum(byName.values(), PackedRecordList::sumOfRecordHashes));
  }

  @Override
  public String digest(Scope scope) {
    PackedRecordList records = find(scope.kind(), scope.name());
    return TableDigest.toHex(records == null ? 0 : records.sumOfRecordHashes());
  }
}
