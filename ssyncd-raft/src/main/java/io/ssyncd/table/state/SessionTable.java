package io.ssyncd.table.state;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.log.entry.MalformedEntryException;
import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.log.internal.SnapshotGate;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.session.internal.Interner;
import io.ssyncd.table.Staleness;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Raft state machine that holds all replicated records. It applies log entries by these rules:
 *
 * <ul>
 *   <li>An OPEN entry starts a new epoch, whose number is the entry's index. The entry's member
 *       becomes the ingester (the only member whose batches are accepted), and the batch sequence
 *       restarts. A repeated OPEN with the same request ID is a {@link Outcome#DUPLICATE}; see
 *       {@link #appliedAt}.
 *   <li>A batch is applied only if its ingester and epoch are current and its sequence number is
 *       the next one.
 *   <li>A command is applied once per request ID (Raft paper, section 8). The last {@value
 *       AppliedRequests#MAX_REQUESTS} IDs of OPEN entries and commands are remembered.
 *   <li>The parts of a restore are staged. The END step replaces all records, except those used
 *       after the backup was saved and the override kinds that it does not name, and ends the
 *       epoch.
 *   <li>A purge deletes its records in any epoch and is not deduplicated. Listeners see a batch
 *       without the records that a purge or a clear has overtaken; see {@link Tombstones}.
 *   <li>A mark entry saves the current digest as a checkpoint. The last {@value
 *       TableState#MAX_DIGEST_CHECKPOINTS} checkpoints are kept.
 *   <li>A malformed entry is logged and skipped. An entry from a newer release throws {@link
 *       io.ssyncd.log.UnsupportedEntryException}, which halts the member.
 * </ul>
 *
 * <p>The proposer enforces size limits, because applying an entry must give the same result on all
 * members.
 *
 * <p>One thread calls the {@link StateMachine} methods, and any thread may call the others.
 * Applying an entry takes a write lock. Readers take the read lock and do not copy records.
 */
public final class SessionTable implements TableView, StateMachine, SnapshotGate {
  /** Beyond this many clear and purge times, the oldest applies to its whole record kind. */
  public static final int MAX_CLEAR_OR_PURGE_TIMES = ClearOrPurgeTimes.MAX_TIMES;

  public static final int MAX_TOMBSTONES = Tombstones.MAX_TOMBSTONES;

  private static final Logger log = LoggerFactory.getLogger(SessionTable.class);

  private final ReentrantReadWriteLock lock = new ReentrantReadWriteLock();

  /** Keeps a backup from calling the services while they take or load a snapshot. */
  private final Object snapshotLock = new Object();

  private final List<TableListener> listeners = new CopyOnWriteArrayList<>();
  private final AppliedIndexWaiters waiters = new AppliedIndexWaiters();
  private final AtomicLong mutations = new AtomicLong();

  private final DeletionHistory deletionHistory = new DeletionHistory();

  /**
   * Deduplicates names and addresses in decoded entries. Used only by the thread that applies log
   * entries.
   */
  private final Interner interner = new Interner();

  /**
   * Guarded by {@link #lock}. The thread that applies log entries is the only writer, so that
   * thread may read without the lock.
   */
  private volatile TableState state;

  private final LongSupplier clusterTimeMs;
  private volatile SnapshotGate snapshotGate = SnapshotGate.OPEN;

  /** Creates an empty state without additional state machines. */
  public SessionTable() {
    this(Map.of());
  }

  /**
   * Creates an empty state with additional state machines that share the Raft log. Each state
   * machine applies the {@link Entry.Service} entries that carry its numeric code, and is included
   * in snapshots and in the digest.
   *
   * @param services the state machines by code; they run on the thread that applies log entries,
   *     under the write lock, so they must return quickly
   */
  public SessionTable(Map<Integer, ? extends StateMachine> services) {
    this(services, System::currentTimeMillis);
  }

  /**
   * Creates an empty state with additional state machines and a clock.
   *
   * @param clusterTimeMs bounds the times that release 1.3.0 took from a wrong wall clock; the
   *     replicated state never depends on it
   */
  public SessionTable(Map<Integer, ? extends StateMachine> services, LongSupplier clusterTimeMs) {
    this.clusterTimeMs = clusterTimeMs;
    state = new TableState(Collections.unmodifiableSortedMap(new TreeMap<>(services)));
  }

  /** Creates an empty state that skips the data of the given state machines. It cannot be saved. */
  public static SessionTable omittingServices(Set<Integer> codes) {
    return new SessionTable(
        codes.stream().collect(Collectors.toMap(code -> code, code -> new OmittedService())));
  }

  /** Applies a log entry whose proposal time is not known. The current time is used instead. */
  @Override
  public Outcome apply(long index, byte[] bytes) {
    return apply(index, System.currentTimeMillis(), bytes);
  }

  @Override
  public Outcome apply(long index, long atMs, byte[] bytes) {
    if (index <= state.appliedIndex) {
      throw new IllegalStateException(
          "log entry " + index + " was delivered out of order, after entry " + state.appliedIndex);
    }
    notifyListeners(listener -> listener.beforeApplying(index));
    Entry decoded = decode(index, bytes);
    Entry entry = decoded == null ? null : state.withoutOvertakenRecords(decoded);
    Outcome outcome;
    lock.writeLock().lock();
    try {
      outcome =
          entry == null
              ? Outcome.MALFORMED
              : state.apply(index, atMs, entry, EntryCodec.forms(bytes));
      state.appliedIndex = index;
      // A reader that misses a record must also find its deletion.
      if (entry != null && outcome == Outcome.APPLIED) {
        deletionHistory.onEntryApplied(entry, timeOf(entry, atMs));
      }
    } finally {
      lock.writeLock().unlock();
    }
    if (entry instanceof Entry.Batch batch && outcome == Outcome.APPLIED) {
      mutations.addAndGet(batch.mutations().size());
    }
    notifyListeners(listener -> listener.applied(index, entry, outcome));
    waiters.onApplied(index);
    return outcome;
  }

  /** Returns an entry's cluster time, or 0 if the entry deletes nothing and has no time. */
  private long timeOf(Entry entry, long leadersWallMs) {
    long ms;
    if (entry instanceof Entry.Batch batch) {
      ms = batch.timeMs();
    } else if (entry instanceof Entry.Purge purge) {
      ms = purge.timeMs();
    } else if (entry instanceof Entry.Command command) {
      return Math.min(
          clusterTimeMs.getAsLong(),
          ClearOrPurgeWatermark.decodeFromRequestId(command.request())
              .map(ClearOrPurgeWatermark::atMs)
              .orElse(0L));
    } else {
      return 0;
    }
    return ms != 0 ? ms : Math.min(leadersWallMs, clusterTimeMs.getAsLong());
  }

  /** Returns the log index at which the cluster time was last derived from wall clocks, or 0. */
  public long timeOrigin() {
    return state.timeOrigin;
  }

  /** Returns the latest cluster time of any applied batch, clear or purge, or 0 if none had one. */
  public long latestTimeMs() {
    return withReadLock(s -> s.latestTimeMs);
  }

  private @Nullable Entry decode(long index, byte[] bytes) {
    try {
      return EntryCodec.decode(bytes, interner);
    } catch (MalformedEntryException e) {
      log.error(
          "Skipping log entry {} of {} bytes because it is invalid: {}.",
          index,
          bytes.length,
          e.getMessage());
      return null;
    }
  }

  @Override
  public void writeSnapshot(OutputStream to) throws IOException {
    takeSnapshot().writeTo(to);
  }

  /**
   * Takes a snapshot for log compaction (Raft paper, section 7). The records are not copied, so the
   * duration hardly depends on their number.
   */
  @Override
  public StateMachine.Snapshot takeSnapshot() throws IOException {
    synchronized (snapshotLock) {
      return new SnapshotWriter(state);
    }
  }

  public void setSnapshotGate(SnapshotGate gate) {
    snapshotGate = gate;
  }

  @Override
  public CompletableFuture<?> whenEarlierStatesAreObsolete() {
    return snapshotGate.whenEarlierStatesAreObsolete();
  }

  @Override
  public void beforeAdopting(long snapshotIndex) {
    snapshotGate.beforeAdopting(snapshotIndex);
  }

  /** Captures the whole state for a backup. Entries are not applied during the call. */
  public StateBackup captureBackup() throws IOException {
    synchronized (snapshotLock) {
      lock.readLock().lock();
      try {
        return new StateBackup(copy(), state);
      } finally {
        lock.readLock().unlock();
      }
    }
  }

  @Override
  public void readSnapshot(InputStream from) throws IOException {
    TableState read;
    synchronized (snapshotLock) {
      read = SnapshotReader.read(from, interner, state.services);
      lock.writeLock().lock();
      try {
        state = read;
        deletionHistory.onSnapshotRestored(read.tombstones.after(0));
      } finally {
        lock.writeLock().unlock();
      }
    }
    notifyListeners(listener -> listener.restored(read.appliedIndex));
    waiters.onApplied(read.appliedIndex);
  }

  /** Registers a listener that is called after each log entry is applied. */
  public void onApplied(TableListener listener) {
    listeners.add(listener);
  }

  /**
   * Unregisters a listener that was registered with {@link #onApplied}. A callback that has already
   * started still completes.
   */
  public void noMore(TableListener listener) {
    listeners.remove(listener);
  }

  /**
   * Returns a future that completes with the applied index once that is at least {@code index}. The
   * applying thread completes the future, so continuations must not block. The future fails with
   * {@link java.util.concurrent.RejectedExecutionException} if {@value
   * AppliedIndexWaiters#MAX_WAITERS} futures are already pending.
   */
  public CompletableFuture<Long> awaitApplied(long index) {
    return waiters.await(index);
  }

  /** Returns how many record changes (mutations) were applied since this process started. */
  public long mutations() {
    return mutations.get();
  }

  /**
   * Returns the checksums of the replicated state at the most recent marks, oldest first. A mark is
   * a log entry that asks the members to compare their state.
   */
  public List<TableMark> marks() {
    return withReadLock(s -> List.copyOf(s.digestCheckpoints));
  }

  /**
   * Returns the record count and checksum of each farm, table and map at the last mark: a log entry
   * that asks the members to compare their state. Returns empty if no mark was applied since this
   * member started or loaded a snapshot.
   */
  public Optional<MarkedScopes> marked() {
    return withReadLock(s -> Optional.ofNullable(s.lastCheckpointSummary));
  }

  /** Returns the backup restore that is in progress or was interrupted, if any. */
  public Optional<RestoreUnderWay> restoring() {
    return withReadLock(
        s ->
            Optional.ofNullable(s.restoring)
                .map(r -> new RestoreUnderWay(r.request, r.savedAtMs, r.recordCount())));
  }

  /**
   * Returns a consistent view of all records at the current applied index, without copying the
   * records.
   */
  public TableCopy copy() {
    return withReadLock(
        s -> {
          SortedMap<Scope, List<SessionRecord>> records = new TreeMap<>();
          s.scopes.records().forEach(each -> records.put(each.scope(), each));
          return new TableCopy(
              s.appliedIndex, s.epoch, TableDigest.toHex(s.scopes.sumOfRecordHashes()), records);
        });
  }

  /** Returns an immutable view of one kind's records, without copying them. */
  public TableView freeze(Kind kind) {
    return withReadLock(s -> new FrozenRecords(s, kind));
  }

  /** Returns the digest of one kind's records, or empty if the applied index is another one. */
  public OptionalLong digestAt(Kind kind, long index) {
    return withReadLock(
        s ->
            s.appliedIndex == index
                ? OptionalLong.of(
                    Lists.sum(s.scopes.stores(kind), ScopeRecordStore::sumOfRecordHashes))
                : OptionalLong.empty());
  }

  /**
   * Returns the codes of the optional log entry formats ("forms") that the log has used so far,
   * such as additional record kinds; see {@link EntryCodec#forms}. A member must support all of
   * them to take part in the cluster.
   */
  public SortedSet<Integer> forms() {
    return withReadLock(s -> Collections.unmodifiableSortedSet(new TreeSet<>(s.forms)));
  }

  /**
   * Returns the sequence number of the last batch of changes that was applied in the current epoch
   * (the period of one leader's writes), or 0 if there is none.
   */
  public long sequence() {
    return withReadLock(s -> s.sequence);
  }

  /**
   * Returns the log index at which a request was applied, or empty if the request is not
   * remembered.
   */
  public OptionalLong appliedAt(UUID request) {
    return withReadLock(
        s -> {
          AppliedRequests.RequestResult known = s.requests.findResult(request);
          return known == null ? OptionalLong.empty() : OptionalLong.of(known.index());
        });
  }

  @Override
  public @Nullable SessionRecord get(SessionKey key) {
    lock.readLock().lock();
    try {
      return state.scopes.get(key);
    } finally {
      lock.readLock().unlock();
    }
  }

  @Override
  public OptionalLong droppedAtMs(SessionKey key) {
    return deletionHistory.lastDeletedAtMs(key);
  }

  @Override
  public OptionalLong purgedAtMs(SessionKey key) {
    return deletionHistory.lastPurgedAtMs(key);
  }

  @Override
  public long lastDeletionIndex() {
    return state.tombstones.lastIndex;
  }

  @Override
  public boolean isOvertaken(SessionKey key, long basisIndex) {
    return basisIndex < lastDeletionIndex()
        && withReadLock(s -> s.tombstones.overtakes(key, basisIndex));
  }

  /** Returns the lowest basis for which {@link #isOvertaken} misses nothing. It never falls. */
  public long forgottenIndex() {
    return state.tombstones.forgottenIndex;
  }

  /** Returns the tombstones with a higher index, in log order. */
  public List<Tombstone> tombstonesAfter(long index) {
    return withReadLock(s -> s.tombstones.after(index));
  }

  /** Returns the number of tombstones, at most {@link #MAX_TOMBSTONES}. */
  public int tombstoneCount() {
    return withReadLock(s -> s.tombstones.size());
  }

  public DiskErasure lastDiskErasure() {
    return state.tombstones.erasure;
  }

  @Override
  public OptionalLong clearedOrPurgedAtMs(Scope scope) {
    return withReadLock(s -> s.clearOrPurgeTimes.lastMs(scope, clusterTimeMs));
  }

  @Override
  public OptionalLong evictedUpToMs(Scope scope) {
    return withReadLock(
        s -> {
          ScopeRecordStore table = s.scopes.findStore(scope);
          return table == null || table.evictedUpToMs == Staleness.NEVER
              ? OptionalLong.empty()
              : OptionalLong.of(table.evictedUpToMs);
        });
  }

  /**
   * Returns the number of stored clear and purge times, at most {@link #MAX_CLEAR_OR_PURGE_TIMES}.
   */
  public int clearOrPurgeTimeCount() {
    return withReadLock(s -> s.clearOrPurgeTimes.all().size());
  }

  /** Returns how many of those times exceeded the limit since the last snapshot was loaded. */
  public long clearOrPurgeTimeOverflows() {
    return withReadLock(s -> s.clearOrPurgeTimes.overflows);
  }

  @Override
  public List<SessionRecord> records(Scope scope) {
    return this.<List<SessionRecord>>readStore(scope, ScopeRecordStore::records).orElse(List.of());
  }

  @Override
  public Map<SessionRecord, Integer> groups(Scope scope) {
    // Fast path: if the keys start with a fixed-length prefix, such as Pound's listener and service
    // IDs, count the records per prefix without decoding them.
    return RecordCodec.countedAt(scope.kind()) > 0
            && records(scope) instanceof PackedRecordList records
        ? records.countRecordsByKeyPrefix()
        : TableView.super.groups(scope);
  }

  @Override
  public Map<SessionRecord, Integer> countsByTarget(Scope scope) {
    return withReadLock(
            s ->
                Optional.ofNullable(s.scopes.findStore(scope))
                    .map(ScopeRecordStore::targets)
                    .filter(TargetGroups::isComplete)
                    .map(TargetGroups::counts))
        .orElseGet(() -> TableView.super.countsByTarget(scope));
  }

  @Override
  public void visitExpiryCandidates(
      Scope scope,
      long nowMs,
      ToLongFunction<SessionRecord> lifetimeMs,
      Predicate<SessionRecord> visitor) {
    Map<SessionRecord, Long> lifetimes = new HashMap<>();
    readStore(scope, store -> store.targets().counts())
        .orElse(Map.of())
        .keySet()
        .forEach(template -> lifetimes.put(template, lifetimeMs.applyAsLong(template)));
    int position = 0;
    while (position >= 0) {
      List<SessionRecord> due = new ArrayList<>();
      // A step renews the store's deadlines. They are local, so neither snapshots nor digests see
      // them.
      lock.writeLock().lock();
      try {
        ScopeRecordStore store = state.scopes.findStore(scope);
        position = store == null ? -1 : store.collectDueRecords(nowMs, lifetimes, position, due);
      } finally {
        lock.writeLock().unlock();
      }
      if (!due.stream().allMatch(visitor)) {
        return;
      }
    }
  }

  @Override
  public SortedMap<Scope, Integer> counts() {
    return withReadLock(s -> s.scopes.recordCountsByScope());
  }

  @Override
  public int count(Kind kind) {
    return withReadLock(s -> s.scopes.count(kind));
  }

  /**
   * Returns the bytes that the records occupy in a snapshot, including the records of an unfinished
   * restore. The cost does not depend on the number of records.
   */
  public long recordBytes() {
    return withReadLock(
        s ->
            s.scopes.snapshotBytes()
                + (s.restoring == null ? 0 : s.restoring.scopes.snapshotBytes()));
  }

  @Override
  public SortedSet<Feed> startedFeeds() {
    return withReadLock(s -> Collections.unmodifiableSortedSet(new TreeSet<>(s.startedFeeds)));
  }

  @Override
  public SortedSet<Feed> stoppedFeeds() {
    return withReadLock(s -> Collections.unmodifiableSortedSet(new TreeSet<>(s.stoppedFeeds)));
  }

  @Override
  public long epoch() {
    return withReadLock(s -> s.epoch);
  }

  @Override
  public @Nullable String ingester() {
    lock.readLock().lock();
    try {
      return state.ingester;
    } finally {
      lock.readLock().unlock();
    }
  }

  @Override
  public long appliedIndex() {
    return withReadLock(s -> s.appliedIndex);
  }

  @Override
  public String digest() {
    return TableDigest.toHex(withReadLock(TableState::digestOfEntireState));
  }

  @Override
  public String digest(Scope scope) {
    return TableDigest.toHex(readStore(scope, ScopeRecordStore::sumOfRecordHashes).orElse(0L));
  }

  /** Returns empty if the farm, table or map has no records. */
  private <T> Optional<T> readStore(Scope scope, Function<ScopeRecordStore, T> query) {
    return withReadLock(s -> Optional.ofNullable(s.scopes.findStore(scope)).map(query));
  }

  private <T> T withReadLock(Function<TableState, T> query) {
    lock.readLock().lock();
    try {
      return query.apply(state);
    } finally {
      lock.readLock().unlock();
    }
  }

  private void notifyListeners(Consumer<TableListener> notification) {
    for (TableListener listener : listeners) {
      try {
        notification.accept(listener);
      } catch (RuntimeException e) {
        // The entry is already applied, so a bug in a listener must not halt this member while the
        // others continue.
        log.error("The listener {} failed to process an applied log entry.", listener, e);
      }
    }
  }
}
