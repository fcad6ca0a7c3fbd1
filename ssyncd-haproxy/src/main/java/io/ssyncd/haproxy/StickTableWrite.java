package io.ssyncd.haproxy;

import io.ssyncd.haproxy.admin.TableCommands;
import io.ssyncd.haproxy.link.LocalTables;
import io.ssyncd.haproxy.link.PeerWriter;
import io.ssyncd.haproxy.monitor.BalancerMonitor;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.reconcile.Action;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.haproxy.table.LocalServerId;
import io.ssyncd.node.FencedException;
import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.session.internal.KeyName;
import io.ssyncd.table.TableView;
import io.ssyncd.table.packed.UsedTimes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** One write to one stick table. Confined to the thread of its {@link PeerWriter}. */
final class StickTableWrite {
  static final int ENTRIES_PER_CHUNK = 1024;

  /**
   * A larger batch would save HAProxy more time, but its decoded records exceed the CPU's cache.
   */
  private static final int RECORDS_PER_SORTED_BATCH = 2048;

  /**
   * The parameters that all tables of a write share.
   *
   * @param remaining counts down the records that have yet to be compared
   */
  record Context(
      HaproxyConfig config,
      PeerWriter haproxy,
      BalancerMonitor monitor,
      WriteOrder order,
      AtomicLong remaining) {}

  private final Context context;
  private final PeerWriter haproxy;

  private final TableView state;
  private final Scope scope;
  private final TableLayout layout;
  private final ScopeReport.Tally tally;
  private List<SessionRecord> records = List.of();

  /** While this is the applied index, none of the {@link #records} has been deleted. */
  private long recordsIndex = -1;

  /** The indexes of the {@link #records} that were sent. */
  private final BitSet sent = new BitSet();

  /** The indexes of the records for which the table is too small. */
  private final BitSet skipped = new BitSet();

  /** The indexes of the records that the last read-back did not show. */
  private final BitSet missing = new BitSet();

  /** The records' indexes, least recently used first. */
  private int[] oldestFirst = {};

  /** Caches the servers' local IDs for one chunk of entries. */
  private final Map<Bytes, Integer> serverIds = new HashMap<>();

  private boolean foundUnverified;
  private boolean checkedForEvictions;
  private long steps;
  private long nowMs;

  StickTableWrite(Context context, Scope scope, TableLayout layout) {
    this.context = context;
    this.haproxy = context.haproxy();

    this.state = context.order().table();

    this.scope = scope;
    this.layout = layout;
    this.tally = new ScopeReport.Tally(scope);
  }

  /**
   * Writes or erases the given keys, which the cluster has changed.
   *
   * @param recordCount the number of the table's replicated records
   */
  void writeChanged(List<OpaqueKey> keys, int recordCount)
      throws IOException, InterruptedException, FencedException {
    long present = 0;
    List<OpaqueKey> deleted = new ArrayList<>();
    for (OpaqueKey key : keys) {
      step();
      SessionRecord record = state.get(key);
      if (record == null) {
        deleted.add(key);
      } else {
        present++;
        write(record, /* fits= */ true);
      }
    }
    eraseAllDeleted(deleted);
    tally.unchanged(Math.max(0, recordCount - present));
  }

  /** Call after the records are written, so that the one check for evictions covers them too. */
  private void eraseAllDeleted(List<OpaqueKey> keys)
      throws IOException, InterruptedException, FencedException {
    for (OpaqueKey key : keys) {
      step();
      if (state.get(key) == null) {
        eraseDeleted(key);
      }
    }
  }

  /** Erases the local copy of a record that the cluster has deleted, unless it was used since. */
  private void eraseDeleted(OpaqueKey key) throws IOException, InterruptedException {
    if (!checkedForEvictions
        && haproxy.mayHaveEvicted(scope)
        && TableCommands.keyArgument(key) == null
        && haproxy.get(key) != null) {
      // Blanking an entry that HAProxy has evicted would add it again, and evict another one.
      checkedForEvictions = true;
      haproxy.readAll();
    }
    reconcileWithoutRecord(key);
  }

  /**
   * Compares the whole table. A full table evicts entries in the order in which they were added, so
   * the least recently used ones come first. Those that cannot fit are left out.
   */
  void writeAll(List<OpaqueKey> changedKeys)
      throws IOException, InterruptedException, FencedException {
    Iterator<OpaqueKey> localKeys = haproxy.keys(scope);
    recordsIndex = state.appliedIndex();
    records = state.records(scope);
    oldestFirst = AgeOrder.oldestFirst(UsedTimes.of(records), context.config().nowMs());
    int count = oldestFirst.length;
    if (count <= AgeOrder.MAX_RECORDS_FOR_EXACT_ORDER
        || !hasRoomFor(Math.max(count, haproxy.entryCount(scope)))) {
      writeInOrder(oldestFirst, KeyOrder.NONE);
    } else {
      // Age groups are faster, and suffice for a large table that has room. The replica is ordered
      // by hash, so its first records are a random sample.
      int[] order = AgeOrder.inGroups(oldestFirst);
      writeInOrder(
          haproxy.tables().isResumingRefill()
              ? AgeOrder.resumeAt(Math.min(count, haproxy.entryCount(scope)), order)
              : order,
          new KeyOrder(records.subList(0, RECORDS_PER_SORTED_BATCH)));
    }
    eraseAllDeleted(changedKeys);
    while (localKeys.hasNext()) {
      step();
      OpaqueKey key = localKeys.next();
      if (state.get(key) == null && reconcileWithoutRecord(key)) {
        tally.extra(1);
      }
    }
    for (OpaqueKey key : haproxy.pendingKeys()) {
      step();
      if (key.scope().equals(scope) && haproxy.get(key) == null && state.get(key) == null) {
        reconcileWithoutRecord(key);
      }
    }
  }

  /** Writes the records with the given indexes, batch by batch. */
  private void writeInOrder(int[] order, KeyOrder withinBatch)
      throws IOException, InterruptedException, FencedException {
    int sizeLimit = haproxy.tables().sizeLimit(scope);
    int firstThatFits = Math.max(0, order.length - sizeLimit);
    long fullSinceMs = haproxy.tables().evictions.fullSinceMs(haproxy.tables().mirror(scope));
    for (int done = 0; done < order.length; ) {
      int first = done;
      SessionRecord[] batch =
          new SessionRecord[Math.min(RECORDS_PER_SORTED_BATCH, order.length - first)];
      Arrays.setAll(batch, i -> records.get(order[first + i]));
      for (int i : withinBatch.sort(batch)) {
        step();
        boolean fits =
            first + i >= firstThatFits
                && (batch[i].usedMs() >= fullSinceMs
                    || haproxy.get((OpaqueKey) batch[i].key()) != null);
        if (write(batch[i], fits)) {
          (fits ? sent : skipped).set(order[first + i]);
          if (done == firstThatFits + ENTRIES_PER_CHUNK) {
            // The first chunk has shown how large the entries are.
            haproxy.tables().mirror(scope).reserve(Math.min(order.length, sizeLimit));
          }
        }
        done++;
      }
    }
  }

  private boolean hasRoomFor(long entries) {
    LocalTables tables = haproxy.tables();
    return tables.sizeLimit(scope) < Integer.MAX_VALUE
        && !tables.evictions.isNearlyFull(scope, entries);
  }

  /** Returns whether HAProxy keeps an entry for the key. */
  private boolean reconcileWithoutRecord(OpaqueKey key) throws IOException, InterruptedException {
    boolean dryRun = context.order().dryRun();
    LocalEntry local = haproxy.get(key);
    Action action = haproxy.reconcile(key, local, null, /* propose= */ !dryRun);
    StickEntry wanted = action.wanted();
    if (action.effect() == Action.Effect.WRITE && wanted != null && !dryRun) {
      put(wanted, local, action);
    }
    if (action.effect() != Action.Effect.ERASE || local == null) {
      return local != null;
    }
    tally.removed(1);
    if (dryRun) {
      tally.planned("remove", () -> describe(key));
    } else {
      haproxy.erase(key);
    }
    return false;
  }

  /** Returns whether the record was sent, or would have been if it fitted into the table. */
  private boolean write(SessionRecord record, boolean fits)
      throws IOException, InterruptedException {
    context.remaining().decrementAndGet();
    StickEntry replicated = StickEntryCodec.decode(record, layout);
    if (replicated != null && isExpiredAt(replicated, nowMs)) {
      tally.refused(Reason.EXPIRED, () -> describe(record.key()));
      return false;
    }
    if (replicated == null || !layout.accepts(replicated)) {
      tally.refused(Reason.TYPE_DIFFERS, () -> describe(record.key()));
      return false;
    }
    LocalEntry local = haproxy.get(replicated.key());
    Action action =
        haproxy.reconcile(
            replicated.key(),
            local,
            local == null ? replicated : null,
            /* propose= */ !context.order().dryRun());
    StickEntry needed = action.effect() == Action.Effect.WRITE ? action.wanted() : null;
    if (action.effect() == Action.Effect.ERASE && !context.order().dryRun()) {
      // The record has just been deleted.
      haproxy.erase(replicated.key());
      return false;
    }
    if (needed == null
        && local != null
        && fits
        && action.effect() == Action.Effect.KEEP
        && hasOutdatedServerId(local)) {
      // A read can date the entry slightly before its record. The rewrite must not make it older.
      long usedMs = Math.max(local.entry().usedMs(), replicated.usedMs());
      needed = local.entry().withServerId(0).withUsedMs(usedMs);
    }
    if (needed == null || (local == null && isDeleted(record))) {
      foundUnverified |= local != null && local.origin() == LocalEntry.Origin.SENT;
      tally.unchanged(1);
      return false;
    }
    if (!fits) {
      return true;
    }
    tally.applied(1);
    if (context.order().dryRun()) {
      tally.planned("write", () -> describe(record.key()));
      return false;
    }
    put(needed, local, action);
    return true;
  }

  /** An idle standby skips the lookup, because its next write erases the entry. */
  private boolean isDeleted(SessionRecord record) {
    return !context.order().targetsIdleStandby()
        && state.appliedIndex() != recordsIndex
        && state.get(record.key()) == null;
  }

  /**
   * A reload transfers the old process's IDs. They stay if the server is unknown, because it may
   * have been renamed, and HAProxy's fallback then still finds it.
   */
  private boolean hasOutdatedServerId(LocalEntry local) throws IOException {
    StickEntry entry = local.entry();
    if (!entry.hasServer() || local.isLive()) {
      return false;
    }
    int id = serverIdOf(entry);
    return id != 0 && id != entry.serverId();
  }

  private void put(StickEntry entry, @Nullable LocalEntry local, Action action)
      throws IOException, InterruptedException {
    haproxy.put(LocalServerId.assign(entry, local, this::serverIdOf), local, action);
  }

  private int serverIdOf(StickEntry entry) throws IOException {
    Integer id = serverIds.get(entry.server());
    if (id == null) {
      id = context.monitor().serverId(scope, entry.server());
      if (id == 0 && entry.hasServer() && context.monitor().knowsServers()) {
        // The other balancers must be asked about this server after the write.
        haproxy.requireMayBlock();
      }
      serverIds.put(entry.server(), id);
    }
    return id;
  }

  private boolean isExpiredAt(StickEntry replicated, long timeMs) {
    return replicated.isExpiredAt(timeMs) || replicated.convertTo(layout, null).isExpiredAt(timeMs);
  }

  boolean needsReadBack() {
    // An interrupted first write may have sent all entries without reading them back.
    return !sent.isEmpty() || (foundUnverified && !haproxy.tables().isWritten());
  }

  /**
   * Finds the records that HAProxy lacks after a read-back. A full table silently drops updates or
   * evicts other entries, so this includes the records that needed no write.
   */
  void verify() throws IOException, InterruptedException, FencedException {
    missing.clear();
    int index = 0;
    for (SessionRecord record : records) {
      step();
      StickEntry entry = decodeIfWritable(record);
      if (entry != null
          && !skipped.get(index)
          && isMissing(entry)
          && state.get(entry.key()) != null) {
        missing.set(index);
      }
      index++;
    }
  }

  /**
   * The other balancers keep changing the entries that HAProxy has. Only a full table ignores a
   * change, so any other one is as good as written.
   */
  private boolean isMissing(StickEntry record) {
    LocalEntry local = haproxy.get(record.key());
    if (local != null
        && !haproxy.tables().evictions.isNearlyFull(scope, haproxy.entryCount(scope))) {
      return false;
    }
    Action action =
        haproxy.reconcile(record.key(), local, local == null ? record : null, /* propose= */ false);
    StickEntry wanted = action.wanted();
    // Two reads on a busy host can date an entry differently.
    return action.effect() == Action.Effect.WRITE
        && wanted != null
        && (local == null || (!local.isLive() && !local.entry().hasSameDecisionsAs(wanted)));
  }

  private @Nullable StickEntry decodeIfWritable(SessionRecord record) {
    StickEntry entry = StickEntryCodec.decode(record, layout);
    return entry != null
            && layout.accepts(entry)
            && !isExpiredAt(entry, nowMs + 2 * LocalEntry.TIME_TOLERANCE_MS)
        ? entry
        : null;
  }

  /**
   * Writes the newest records again if older ones have displaced more than 1% of them, and returns
   * whether it did. Entries that HAProxy still has are included, because it may evict them next. A
   * table with room has lost its missing records to {@code clear table}, so it gets only those.
   */
  boolean rewriteNewestIfDisplaced() throws IOException, InterruptedException, FencedException {
    boolean hasRoom =
        hasRoomFor(
            (long) haproxy.entryCount(scope) + missing.cardinality() + skipped.cardinality());
    int first = hasRoom ? 0 : Math.max(0, oldestFirst.length - haproxy.entryCount(scope));
    long displaced =
        Arrays.stream(oldestFirst, first, oldestFirst.length).filter(missing::get).count();
    if (displaced * 100 <= (hasRoom ? 0 : oldestFirst.length - first)) {
      return false;
    }
    for (int i = first; i < oldestFirst.length; i++) {
      step();
      SessionRecord record = state.get(records.get(oldestFirst[i]).key());
      StickEntry entry = record == null || isDeleted(record) ? null : decodeIfWritable(record);
      if (entry != null) {
        LocalEntry local = haproxy.get(entry.key());
        Action action = haproxy.reconcile(entry.key(), local, null, /* propose= */ true);
        StickEntry wanted = action.wanted();
        if (action.effect() == Action.Effect.WRITE && wanted != null) {
          put(wanted, local, action);
        } else if (!hasRoom
            && local != null
            && !local.entry().hasUnknownServer()
            && !local.isUnreported()) {
          put(local.entry(), local, action);
        }
      }
    }
    return true;
  }

  /** Call once, after the last {@link #verify}. */
  ScopeReport report() {
    missing.stream()
        .forEach(
            index -> tally.applied(sent.get(index) ? -1 : 0).unchanged(sent.get(index) ? 0 : -1));
    missing.or(skipped);
    if (records.size() <= haproxy.tables().sizeLimit(scope)
        && haproxy.tables().evictions.isEvicting(scope, haproxy.entryCount(scope))) {
      // The table is large enough. Like every full table, it has evicted its oldest entries.
      tally.unchanged(missing.cardinality());
    } else {
      missing.stream()
          .forEach(
              index -> tally.refused(Reason.TABLE_FULL, () -> describe(records.get(index).key())));
    }
    return tally.report();
  }

  private void step() throws IOException, InterruptedException, FencedException {
    if (steps++ % ENTRIES_PER_CHUNK != 0) {
      return;
    }
    haproxy.yieldToLink();
    serverIds.clear();
    WriteOrder.Fence fence = context.order().fence();
    if (!fence.holds()) {
      throw new FencedException(scope + ": the write stopped because " + fence.why());
    }
    nowMs = context.config().nowMs();
  }

  private static String describe(SessionKey key) {
    return "entry " + KeyName.of(key);
  }
}
