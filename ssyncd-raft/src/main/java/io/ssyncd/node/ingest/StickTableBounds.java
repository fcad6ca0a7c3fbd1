package io.ssyncd.node.ingest;

import io.ssyncd.log.entry.BatchBuilder;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.node.peer.TableCapacity;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps each stick table within its {@link TableCapacity}, and all of them within {@code
 * haproxy.max-entries}. Any client can create entries, and HAProxy does not report the ones that it
 * evicts, so the cluster evicts by the same rule as HAProxy.
 *
 * <p>A new key that would exceed its table's capacity takes the place of the table's least recently
 * used record. One that would exceed the common limit takes a place in the largest table, so no
 * table can use up another's room. The eviction precedes the new record in the same batch, so the
 * bounds hold at every log index. If a bound has become smaller, the following batches evict the
 * excess.
 *
 * <p>Confined to the ingest thread, except for {@link #hasExcess}.
 */
final class StickTableBounds {
  /** The common limit is that of one kind, so a second one would need an instance of its own. */
  static final Kind KIND =
      Stream.of(Kind.values())
          .filter(Kind::evictsWhenFull)
          .reduce(
              (one, other) -> {
                throw new AssertionError("Both " + one + " and " + other + " evict.");
              })
          .orElseThrow();

  /** Leaves most of a batch to the clients' changes. */
  private static final int MAX_EXCESS_PER_BATCH = EntryCodec.MAX_MUTATIONS / 16;

  private static final Comparator<Table> BY_SIZE =
      Comparator.<Table>comparingInt(table -> table.count).thenComparing(table -> table.scope);

  private final TableView state;
  private final Function<Scope, TableCapacity> capacities;

  /** Outlasts a batch. It has only the tables that have evicted. */
  private final Map<Scope, EvictionOrder> orders = new HashMap<>();

  StickTableBounds(TableView state, Function<Scope, TableCapacity> capacities) {
    this.state = state;
    this.capacities = capacities;
  }

  /** Returns whether a batch would evict records even without a new key. */
  boolean hasExcess(long maxRecords) {
    return state.count(KIND) > maxRecords
        || state.counts().entrySet().stream()
            .filter(table -> table.getKey().kind() == KIND)
            .anyMatch(table -> table.getValue() > limitOf(table.getKey(), table.getValue()));
  }

  private int limitOf(Scope scope, int count) {
    TableCapacity capacity = capacities.apply(scope);
    return capacity.mayBeLarger() ? Math.max(capacity.size(), count) : capacity.size();
  }

  /** Adds the evictions of the excess to an empty batch. All earlier batches must be applied. */
  Batch startBatch(BatchBuilder builder, long maxRecords) {
    Batch batch = new Batch(builder, maxRecords);
    orders.keySet().retainAll(batch.tables.keySet());
    batch.evictExcess();
    return batch;
  }

  /** A table as it will be after the batch. Deletions in the batch are not counted. */
  private final class Table {
    final Scope scope;
    final int limit;
    final boolean keepsOldest;
    final Set<SessionKey> written = new LinkedHashSet<>();
    final Set<SessionKey> evicted = new HashSet<>();
    int count;

    Table(Scope scope, int count) {
      this.scope = scope;
      this.count = count;
      this.limit = limitOf(scope, count);
      this.keepsOldest = capacities.apply(scope).keepsOldest();
    }

    boolean holds(SessionKey key) {
      return written.contains(key) || (!evicted.contains(key) && state.get(key) != null);
    }

    /** If the batch has replaced the whole table, its own first record is next. */
    EvictionOrder.@Nullable Candidate nextToEvict() {
      EvictionOrder.Candidate next =
          orders
              .computeIfAbsent(scope, absent -> new EvictionOrder(state, scope))
              .peek(keepsOldest, key -> written.contains(key) || evicted.contains(key));
      return next != null || written.isEmpty()
          ? next
          : new EvictionOrder.Candidate(written.iterator().next(), Long.MIN_VALUE);
    }
  }

  /** The decisions for one batch. */
  final class Batch {
    private final BatchBuilder builder;
    private final long maxRecords;
    private final Map<Scope, Table> tables = new HashMap<>();
    private long total;

    private Batch(BatchBuilder builder, long maxRecords) {
      this.builder = builder;
      this.maxRecords = maxRecords;
      state
          .counts()
          .forEach(
              (scope, count) -> {
                if (scope.kind() == KIND) {
                  tables.put(scope, new Table(scope, count));
                  total += count;
                }
              });
    }

    private void evictExcess() {
      boolean fits = true;
      for (Table table : tables.values()) {
        while (fits && table.count > table.limit) {
          fits = builder.mutations() < MAX_EXCESS_PER_BATCH && evict(table, table.nextToEvict());
        }
      }
      while (fits && total > maxRecords) {
        Table table = largest();
        fits = builder.mutations() < MAX_EXCESS_PER_BATCH && evict(table, table.nextToEvict());
      }
    }

    /** Makes room for a record. The caller adds it to the batch next, or ends the batch. */
    Admission admit(SessionRecord record) {
      SessionKey key = record.key();
      Table table = tables.computeIfAbsent(key.scope(), scope -> new Table(scope, 0));
      if (!table.holds(key)) {
        if (table.count >= table.limit || total >= maxRecords) {
          Admission admission = makeRoom(table, record);
          if (admission != Admission.ADMITTED) {
            return admission;
          }
        }
        table.count++;
        total++;
      }
      table.written.add(key);
      return Admission.ADMITTED;
    }

    private Admission makeRoom(Table table, SessionRecord record) {
      Table largest = table.count >= table.limit ? table : largest();
      Table donor = largest.count > table.count ? largest : table;
      EvictionOrder.Candidate next =
          donor == table && table.keepsOldest ? null : donor.nextToEvict();
      if (next == null || (donor == table && record.usedMs() < next.usedMs())) {
        return Admission.DISPLACED;
      }
      return evict(donor, next) ? Admission.ADMITTED : Admission.BATCH_FULL;
    }

    private Table largest() {
      return Collections.max(tables.values(), BY_SIZE);
    }

    private boolean evict(Table table, EvictionOrder.@Nullable Candidate record) {
      if (record == null || !builder.add(new Mutation.Delete(record.key(), /* evicted= */ true))) {
        return false;
      }
      table.written.remove(record.key());
      table.evicted.add(record.key());
      table.count--;
      total--;
      return true;
    }
  }
}
