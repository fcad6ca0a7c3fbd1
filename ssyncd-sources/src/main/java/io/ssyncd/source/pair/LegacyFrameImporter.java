package io.ssyncd.source.pair;

import io.ssyncd.node.Intake;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Turns the legacy master's frames into mutations of the replicated state. The newer version of a
 * record wins. Clear frames are ignored, because the master sends one whenever its connection to
 * Pound opens or closes. Deletions are delayed (see {@link LegacyDeletionDelayQueue}), and are
 * discarded if the cluster has a newer record.
 *
 * <p>Used by one thread, which blocks while the ingest queue is full.
 */
final class LegacyFrameImporter {
  /** The maximum number of record keys that are tracked for the import statistics. */
  static final int MAX_TRACKED = 1 << 19;

  private static final int MAX_PENDING_DELETIONS = 1 << 17;
  private static final long PAUSE_NANOS = 5_000_000;

  private final Intake intake;
  private final BooleanSupplier intakeClosed;
  private final ImportOptions options;
  private final HostClock clock;
  private final LegacyJiffiesConverter jiffies;
  private final LegacySessionKeyConverter keyMapper;
  private final PoundSessionImporter sessions;
  private final XtRecentEntryImporter entries;
  private final LegacyDeletionDelayQueue pendingDeletions =
      new LegacyDeletionDelayQueue(MAX_PENDING_DELETIONS);
  private final ImportedKeyTracker importedKeys = new ImportedKeyTracker(MAX_TRACKED);
  private int connection;
  private long clears;

  /**
   * @param intakeClosed returns true once the ingest queue is permanently closed, which ends the
   *     import
   */
  LegacyFrameImporter(
      Intake intake, BooleanSupplier intakeClosed, ImportOptions options, HostClock clock) {
    this.intake = intake;
    this.intakeClosed = intakeClosed;
    this.options = options;
    this.clock = clock;
    this.jiffies = new LegacyJiffiesConverter(options.jiffiesPerSecond());
    this.keyMapper = new LegacySessionKeyConverter(intake, options.places());
    this.sessions = new PoundSessionImporter(keyMapper, options, clock);
    this.entries = new XtRecentEntryImporter(intake.table(), clock, jiffies);
  }

  void onConnected() {
    connection++;
    entries.onConnected(connection);
  }

  int connectionCount() {
    return connection;
  }

  /**
   * Called when the connection to the legacy master is lost. Discards the pending deletions,
   * because the master's failure may have caused them. Also replicates the xt_recent entries that
   * were awaiting timestamp conversion.
   */
  void onDisconnected() throws ImportOverException {
    discardPendingDeletions();
    replicatePendingXtRecentEntries();
  }

  void discardPendingDeletions() {
    for (SessionKey key : pendingDeletions.keysDueForDeletion(Long.MAX_VALUE)) {
      countersFor(key).kept++;
    }
    pendingDeletions.discardAll();
  }

  /**
   * Processes one frame.
   *
   * @param isLiveUpdate true for a live change, false for a frame of the initial dump
   */
  void onFrame(PairFrame frame, boolean isLiveUpdate) throws ImportOverException {
    if (frame instanceof PairFrame.Session session) {
      sessions.counters.frames++;
      importSession(session, isLiveUpdate);
    } else if (frame instanceof PairFrame.Entry entry) {
      entries.counters.frames++;
      importRecentEntry(entry, isLiveUpdate);
    } else if (frame instanceof PairFrame.SessionGone gone) {
      sessions.counters.frames++;
      onRecordDeletedByLegacyMaster(gone.key(), sessions.hasReplicatedSessionExpired(gone.key()));
    } else if (frame instanceof PairFrame.EntryGone gone) {
      entries.counters.frames++;
      onRecordDeletedByLegacyMaster(gone.key(), /* expired= */ false);
    } else if (frame instanceof PairFrame.FarmCleared) {
      clears++;
    } else if (frame instanceof PairFrame.Refused refused) {
      ImportCounters of =
          refused.type() == LegacyFrameFormat.TYPE_RECENT ? entries.counters : sessions.counters;
      of.frames++;
      of.countRefusal(refused.reason());
    } else {
      sessions.counters.frames++;
      sessions.counters.countRefusal("not-from-a-master");
    }
  }

  private void importSession(PairFrame.Session frame, boolean isLiveUpdate)
      throws ImportOverException {
    HttpKey key = frame.session().key();
    cancelDeletion(key);
    HttpSession session = sessions.convertToSessionOrNull(frame, isLiveUpdate);
    if (session == null) {
      countAsImportedIfKnown(key);
      return;
    }
    submitMutationBlocking(new Mutation.Put(session));
    countRecordAsAddedOrUpdated(key);
  }

  private void importRecentEntry(PairFrame.Entry frame, boolean isLiveUpdate)
      throws ImportOverException {
    cancelDeletion(frame.key());
    String rejection = entries.rejectionReason(frame);
    if (rejection != null) {
      entries.counters.countRefusal(rejection);
      return;
    }
    if (!isLiveUpdate && entries.tryDeferTimestampConversion(frame)) {
      return;
    }
    replicateEntryIfChanged(frame.key(), entries.entryToReplicateOrNull(frame, isLiveUpdate));
  }

  private void replicateEntryIfChanged(RecentKey key, @Nullable RecentEntry entry)
      throws ImportOverException {
    if (entry != null) {
      submitMutationBlocking(new Mutation.Put(entry));
      countRecordAsAddedOrUpdated(key);
    } else {
      countAsImportedIfKnown(key);
    }
  }

  private void cancelDeletion(SessionKey key) {
    if (pendingDeletions.remove(key)) {
      countersFor(key).kept++;
    }
  }

  private void countRecordAsAddedOrUpdated(SessionKey key) {
    if (importedKeys.add(key, connection)) {
      countersFor(key).added++;
    } else {
      countersFor(key).updated++;
    }
  }

  /**
   * Counts a record as imported although the legacy master's frame changed nothing in the cluster.
   * The record counts only if the cluster holds it or this import has already counted it.
   */
  private void countAsImportedIfKnown(SessionKey key) {
    if (importedKeys.contains(key) || keyMapper.findReplicatedRecord(key) != null) {
      boolean unused = importedKeys.add(key, connection);
    }
  }

  /** Deletes an expired record at once, and any other record after the configured delay. */
  private void onRecordDeletedByLegacyMaster(SessionKey key, boolean expired)
      throws ImportOverException {
    boolean waits = key instanceof RecentKey recent && entries.hasJiffiesTimestampsFor(recent);
    if (keyMapper.findReplicatedRecord(key) == null && !importedKeys.contains(key) && !waits) {
      countersFor(key).unchanged++;
      return;
    }
    if (expired) {
      deleteReplicatedRecord(key);
    } else {
      pendingDeletions.add(
          key, clock.steadyMillis() + options.deleteHold().toMillis(), lastUseOnMasterMs(key));
    }
  }

  /**
   * Returns when the record was last used, as far as the legacy master knew when it deleted the
   * record.
   */
  private long lastUseOnMasterMs(SessionKey key) {
    OptionalLong masterTime =
        key instanceof HttpKey http
            ? sessions.lastAccessOnMasterMs(http)
            : entries.lastPacketOnMasterMs((RecentKey) key);
    SessionRecord replicated = keyMapper.findReplicatedRecord(key);
    return masterTime.orElseGet(
        () -> replicated == null ? clock.millis() : earliestPossibleLastUseMs(replicated));
  }

  /**
   * Returns whether the cluster's copy of the record has a later last-use time than the copy that
   * the legacy master deleted.
   */
  private boolean wasRecordUsedMoreRecentlyInCluster(SessionKey key) {
    SessionRecord replicated = keyMapper.findReplicatedRecord(key);
    return replicated != null
        && earliestPossibleLastUseMs(replicated) > pendingDeletions.lastUseOnMasterMs(key);
  }

  private static long earliestPossibleLastUseMs(SessionRecord record) {
    // An imported xt_recent timestamp is accurate only to a second, so subtract a second to get the
    // earliest possible time.
    return record instanceof HttpSession session
        ? session.lastAccessMs()
        : ((RecentEntry) record).lastSeenMs() - XtRecentEntryImporter.TOLERANCE_MS;
  }

  private void deleteReplicatedRecord(SessionKey key) throws ImportOverException {
    submitMutationBlocking(new Mutation.Delete(keyMapper.toReplicatedKey(key)));
    importedKeys.remove(key);
    countersFor(key).removed++;
    if (key instanceof RecentKey recent) {
      entries.forgetJiffiesTimestampsFor(recent);
    } else {
      sessions.forgetLastAccessTime((HttpKey) key);
    }
  }

  /**
   * Applies the pending deletions whose delay has elapsed. Must be called several times a second.
   */
  void applyDueDeletions() throws ImportOverException {
    for (SessionKey key : pendingDeletions.keysDueForDeletion(clock.steadyMillis())) {
      ImportedRecordGroup part = ImportedRecordGroup.of(key);
      int waiting = pendingDeletions.countInServiceOrTable(part);
      if (waiting == 0) {
        continue;
      }
      if (waiting > 1 && importedKeys.count(part) <= waiting) {
        countersFor(key).kept += pendingDeletions.discardAllInServiceOrTable(part);
      } else if (wasRecordUsedMoreRecentlyInCluster(key)) {
        pendingDeletions.remove(key);
        countersFor(key).kept++;
      } else {
        pendingDeletions.remove(key);
        deleteReplicatedRecord(key);
      }
    }
  }

  void onDumpComplete() throws ImportOverException {
    entries.onDumpComplete();
    replicatePendingXtRecentEntries();
  }

  /**
   * Replicates the xt_recent entries that were awaiting timestamp conversion, and the entries whose
   * estimated times have been corrected.
   */
  void replicatePendingXtRecentEntries() throws ImportOverException {
    for (RecentKey key : entries.keysAwaitingTimestampConversion()) {
      replicateEntryIfChanged(key, entries.convertDeferredEntryIfChanged(key));
    }
    for (RecentEntry entry : entries.recomputeEntryTimestamps()) {
      submitMutationBlocking(new Mutation.Put(entry));
    }
  }

  /**
   * Submits a mutation, blocking while the ingest queue is full. The master's socket is not read
   * meanwhile, so nothing is lost.
   */
  private void submitMutationBlocking(Mutation mutation) throws ImportOverException {
    while (!intake.offer(mutation)) {
      if (intakeClosed.getAsBoolean() || Thread.currentThread().isInterrupted()) {
        throw new ImportOverException();
      }
      LockSupport.parkNanos(PAUSE_NANOS);
    }
  }

  private ImportCounters countersFor(SessionKey key) {
    return key instanceof HttpKey ? sessions.counters : entries.counters;
  }

  long receivedClearFrameCount() {
    return clears;
  }

  ImportedKeyTracker importedKeys() {
    return importedKeys;
  }

  ImportReport.Time timestampConversionReport() {
    return new ImportReport.Time(
        jiffies.jiffiesPerSecond(),
        jiffies.measuredJiffiesPerSecond(),
        jiffies.hasReceivedLiveUpdate(),
        sessions.estimatedLegacyMasterClockLagMs());
  }

  SortedMap<Kind, ImportReport.Counts> counts() {
    SortedMap<Kind, ImportReport.Counts> counts = new TreeMap<>();
    long heldEntries =
        pendingDeletions.keysDueForDeletion(Long.MAX_VALUE).stream()
            .filter(key -> key instanceof RecentKey)
            .count();
    counts.put(
        Kind.HTTP, sessions.counters.toImportReportCounts(pendingDeletions.size() - heldEntries));
    counts.put(Kind.RECENT, entries.counters.toImportReportCounts(heldEntries));
    return counts;
  }
}
