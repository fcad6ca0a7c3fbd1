package io.ssyncd.table.state;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.Collections;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Stores all records, grouped by farm, table or map. Empty groups are removed. Lookups use the kind
 * and the name, because creating a {@link Scope} for every key would dominate the cost. Not
 * thread-safe.
 */
final class ReplicatedRecordStore {
  private final Map<Kind, Map<String, ScopeRecordStore>> byKind = new EnumMap<>(Kind.class);

  /** The same stores, for the sums that every tick needs. */
  private final Set<ScopeRecordStore> all = new LinkedHashSet<>();

  private final ByteBuffer encodeBuffer = ByteBuffer.allocate(RecordCodec.MAX_RECORD_BYTES);

  ReplicatedRecordStore() {
    for (Kind kind : Kind.values()) {
      byKind.put(kind, new HashMap<>());
    }
  }

  void apply(Mutation mutation) {
    if (mutation instanceof Mutation.Put put) {
      put(put.session());
    } else if (mutation instanceof Mutation.Delete delete) {
      delete(delete);
    } else if (mutation instanceof Mutation.ClearScope clear) {
      clear(clear.scope());
    }
  }

  void put(SessionRecord record) {
    SessionKey key = record.key();
    ScopeRecordStore table = findStore(key);
    if (table == null) {
      table = createStore(key.scope());
    }
    table.put(record);
  }

  private void delete(Mutation.Delete delete) {
    ScopeRecordStore table = findStore(delete.key());
    if (table != null) {
      if (delete.evicted()) {
        table.evict(delete.key());
      } else {
        table.delete(delete.key());
      }
      if (table.size() == 0) {
        clear(table.scope());
      }
    }
  }

  void clear(Scope scope) {
    all.remove(storesOfKind(scope.kind()).remove(scope.name()));
  }

  void clear(Kind kind) {
    storesOfKind(kind).values().forEach(all::remove);
    storesOfKind(kind).clear();
  }

  /**
   * Creates and registers an empty store for a farm, table or map. The caller must add at least one
   * record.
   */
  ScopeRecordStore createStore(Scope scope) {
    ScopeRecordStore table = new ScopeRecordStore(scope, encodeBuffer);
    all.remove(storesOfKind(scope.kind()).put(scope.name(), table));
    all.add(table);
    return table;
  }

  @Nullable SessionRecord get(SessionKey key) {
    ScopeRecordStore table = findStore(key);
    return table == null ? null : table.get(key);
  }

  @Nullable ScopeRecordStore findStore(Scope scope) {
    return storesOfKind(scope.kind()).get(scope.name());
  }

  private @Nullable ScopeRecordStore findStore(SessionKey key) {
    return storesOfKind(key.kind()).get(key.scopeName());
  }

  SortedMap<Scope, Integer> recordCountsByScope() {
    SortedMap<Scope, Integer> counts = new TreeMap<>();
    all.forEach(table -> counts.put(table.scope(), table.size()));
    return Collections.unmodifiableSortedMap(counts);
  }

  int count(Kind kind) {
    return (int) Lists.sum(storesOfKind(kind).values(), ScopeRecordStore::size);
  }

  long snapshotBytes() {
    return Lists.sum(all, ScopeRecordStore::snapshotBytes);
  }

  long sumOfRecordHashes() {
    return Lists.sum(all, ScopeRecordStore::sumOfRecordHashes);
  }

  long sumOfEvictionDigests() {
    return Lists.sum(all, ScopeRecordStore::evictionDigest);
  }

  SortedMap<Scope, MarkedScopes.Marked> recordCountsAndDigestsByScope() {
    SortedMap<Scope, MarkedScopes.Marked> marked = new TreeMap<>();
    for (ScopeRecordStore table : all) {
      String digest = TableDigest.toHex(table.sumOfRecordHashes());
      marked.put(table.scope(), new MarkedScopes.Marked(table.size(), digest));
    }
    return marked;
  }

  /** Returns a point-in-time view of the records of each farm, table and map. */
  List<PackedRecordList> records() {
    return stores().map(ScopeRecordStore::records).toList();
  }

  Collection<ScopeRecordStore> stores(Kind kind) {
    return storesOfKind(kind).values();
  }

  Stream<ScopeRecordStore> stores() {
    return byKind.values().stream().flatMap(tables -> tables.values().stream());
  }

  // The lookup never returns null, because the constructor creates a map for every record kind.
  @SuppressWarnings("NullAway")
  private Map<String, ScopeRecordStore> storesOfKind(Kind kind) {
    return byKind.get(kind);
  }
}
