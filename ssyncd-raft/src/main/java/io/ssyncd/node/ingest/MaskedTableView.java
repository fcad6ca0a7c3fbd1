package io.ssyncd.node.ingest;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import org.jspecify.annotations.Nullable;

/** A view that hides some records. The counts per scope or kind and the digests include them. */
record MaskedTableView(TableView table, Set<SessionKey> hidden) implements TableView {
  @Override
  public @Nullable SessionRecord get(SessionKey key) {
    return hidden.contains(key) ? null : table.get(key);
  }

  @Override
  public List<SessionRecord> records(Scope scope) {
    return Lists.filter(table.records(scope), record -> !hidden.contains(record.key()));
  }

  @Override
  public OptionalLong droppedAtMs(SessionKey key) {
    return table.droppedAtMs(key);
  }

  @Override
  public OptionalLong deletionsKnownSinceMs() {
    return table.deletionsKnownSinceMs();
  }

  @Override
  public OptionalLong evictedUpToMs(Scope scope) {
    return table.evictedUpToMs(scope);
  }

  @Override
  public OptionalLong clearedOrPurgedAtMs(Scope scope) {
    return table.clearedOrPurgedAtMs(scope);
  }

  @Override
  public SortedMap<Scope, Integer> counts() {
    return table.counts();
  }

  @Override
  public int count(Kind kind) {
    return table.count(kind);
  }

  @Override
  public SortedSet<Feed> startedFeeds() {
    return table.startedFeeds();
  }

  @Override
  public SortedSet<Feed> stoppedFeeds() {
    return table.stoppedFeeds();
  }

  @Override
  public long epoch() {
    return table.epoch();
  }

  @Override
  public @Nullable String ingester() {
    return table.ingester();
  }

  @Override
  public long appliedIndex() {
    return table.appliedIndex();
  }

  @Override
  public boolean isLastKnown() {
    return table.isLastKnown();
  }

  @Override
  public String digest() {
    return table.digest();
  }

  @Override
  public String digest(Scope scope) {
    return table.digest(scope);
  }
}
