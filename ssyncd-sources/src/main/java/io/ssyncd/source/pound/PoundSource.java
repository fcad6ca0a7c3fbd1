package io.ssyncd.source.pound;

import io.ssyncd.node.Intake;
import io.ssyncd.node.SessionSource;
import io.ssyncd.node.StandbyIntake;
import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.polled.LocalRecordCreationTimes;
import io.ssyncd.table.TableView;
import java.util.Collection;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the sessions of one farm's Pound and submits them for replication. The source first
 * publishes the differences from the replicated state, and then each change. Last-access updates
 * are throttled, and deletions of unexpired sessions are delayed.
 *
 * <p>Three threads use this class: the node's event loop, the socket reader thread and a worker
 * thread. This object's lock guards all state, and is held for one session at a time. The reader
 * thread never queries the replicated state.
 */
public final class PoundSource implements SessionSource {
  private static final Logger log = LoggerFactory.getLogger(PoundSource.class);

  private final PoundLink link;
  private final Feed feed;
  private final Scope scope;
  private final PoundLinkConfig config;
  private final PoundRestartDetector binding = new PoundRestartDetector();
  private final LocalRecordCreationTimes created = new LocalRecordCreationTimes();

  /**
   * Publishes session changes while this member is a standby. When the member becomes leader, this
   * object keeps handling events until publishing has started, so that no event is lost.
   */
  private @Nullable StandbyPoundSessionCollector standby;

  /**
   * The wall clock's offset from the corrected time at the last request to rewrite all sessions to
   * Pound; empty if no rewrite is needed. A rewrite is requested after a large forward step of the
   * wall clock. Remembering the offset prevents a second request for the same step. Only the worker
   * thread uses this field.
   */
  private OptionalLong rewriteRequestedAtError = OptionalLong.empty();

  private final PoundPendingDeletions delayedDeletes;
  private PoundKeyScheme publishedKeyScheme = new PoundKeyScheme(null);
  private final PoundDeletionPolicy deletes;
  private @Nullable Intake intake;
  private PublisherState state = PublisherState.STOPPED;

  /** Changes at each start and stop, which ends a comparison that began earlier. */
  private long runId;

  private long unknownServiceCount;

  /** Creates a source in the stopped state. Its worker thread is the link's executor. */
  public PoundSource(PoundLink link) {
    this.link = link;
    this.config = link.config();
    this.feed = Feed.farm(config.farm());
    this.scope = Scope.farm(config.farm());
    this.delayedDeletes = new PoundPendingDeletions(config.maxSessions());
    this.deletes = new PoundDeletionPolicy(link, delayedDeletes);
    link.setListener(new PoundEventListener());
  }

  @Override
  public Feed feed() {
    return feed;
  }

  @Override
  public void start(Intake to) {
    PoundConnection now = link.currentConnection();
    synchronized (this) {
      resetPublishing(to);
      binding.chooseExpectedPoundProcess(now == null ? null : now.peer().process(), link.written());
    }
    link.later(this::publishNewerLocalSessions);
  }

  @Override
  public synchronized void stop() {
    resetPublishing(null);
    standby = null;
  }

  @Override
  public boolean canReportLocalChangesAsFollower() {
    return true;
  }

  @Override
  public void startReportingLocalChangesAsFollower(StandbyIntake to, long sinceMs) {
    StandbyPoundSessionCollector next =
        new StandbyPoundSessionCollector(link, to, sinceMs, selectKeyScheme(), created);
    boolean looksFurtherBack;
    synchronized (this) {
      resetPublishing(null);
      looksFurtherBack = standby != null && next.beginsBefore(standby);
      standby = next;
    }
    if (looksFurtherBack) {
      link.later(this::forwardSessionsOfEarlierDumps);
    }
  }

  private void forwardSessionsOfEarlierDumps() {
    for (HttpKey key : link.mirror().keys()) {
      synchronized (this) {
        Mirrored session = link.mirror().find(key);
        if (standby != null && session != null && session.lastSubmittedVersion() == null) {
          standby.submitIfUsed(session, /* duringSessionDump= */ true);
        }
      }
    }
  }

  @Override
  public SessionRecord resolveBackendConflict(SessionRecord local, SessionRecord replicated) {
    PoundFarm farm = link.farm().running();
    if (farm != null
        && replicated instanceof HttpSession replicatedSession
        && created.wasRecordNewAt(local.key(), local.usedMs())
        && farm.refusal(replicatedSession, local.usedMs()) == null) {
      return new HttpSession(
          replicatedSession.key(),
          replicatedSession.backend(),
          replicatedSession.address(),
          local.usedMs());
    }
    return local;
  }

  /** Makes a standby's session keys follow the configuration that Pound has loaded. */
  private void refreshSessionKeySchemeOnStandby() {
    PoundKeyScheme now = selectKeyScheme();
    synchronized (this) {
      if (standby != null) {
        standby.setKeyScheme(now);
      }
    }
  }

  @Override
  public void resync() {
    synchronized (this) {
      if (state == PublisherState.OVERFLOWED) {
        state = PublisherState.WAITING;
      }
      // An overflow of the ingest queue may have dropped deletions that were already submitted.
      delayedDeletes.markSubmittedDeletionsForRetry();
    }
    link.later(this::publishNewerLocalSessions);
  }

  /**
   * Returns whether this source may submit the sessions of the given Pound process for replication.
   * Returns false for a restarted Pound, which lacks the replicated sessions. The first call after
   * a restart also requests that those sessions be restored to the new process.
   */
  private boolean verifyCanPublishSessionsFrom(PeerProcess poundProcess) {
    Intake to;
    synchronized (this) {
      to = intake;
      if (to == null || state == PublisherState.REPLACED) {
        return false;
      }
      if (binding.checkIsExpectedProcess(poundProcess)) {
        return true;
      }
      onPoundRestarted();
    }
    log.warn(
        "Farm {}: Pound was restarted (new pid {}). Replication of the farm's changes is paused"
            + " until this member has restored the sessions to the new process.",
        config.farm(),
        poundProcess.pid());
    to.replaced();
    return false;
  }

  /**
   * Submits for replication each of Pound's sessions that is missing or older in the replicated
   * state. Does nothing if no session dump from Pound has completed, or if Pound sends no session
   * events. The next completed dump then triggers this comparison.
   */
  private void publishNewerLocalSessions() {
    PoundConnection now = link.currentConnection();
    if (now == null || !verifyCanPublishSessionsFrom(now.peer().process())) {
      return;
    }
    Dump dump = now.lastDump();
    if (dump != null && dump.liveness() != Dump.Liveness.DEAF) {
      publishNewerLocalSessions(selectKeyScheme(), dump.generation());
    }
  }

  /**
   * Chooses how replicated sessions identify their service: by a stable ID, or by its position in
   * pound.cfg. Positions are used only if the configuration that Pound loaded is unknown.
   *
   * <p>Positions work only if pound.cfg has the same order on all members. A member with a
   * different order rejects a session, because the backend at the session's position does not have
   * the address stored in the session.
   */
  private PoundKeyScheme selectKeyScheme() {
    return new PoundKeyScheme(link.farm().running());
  }

  /**
   * Moves each replicated session whose key has an outdated service ID to a key with the service's
   * current stable ID. Does nothing while keys identify services by their position in pound.cfg.
   */
  private void migrateSessionKeysToCurrentStableIds() {
    Intake to = activeIngestQueueOrNull();
    PoundFarm farm;
    synchronized (this) {
      farm = publishedKeyScheme.farm();
    }
    if (to == null || farm == null) {
      return;
    }
    TableView table = to.table();
    // Read no session unless at least one can be moved.
    if (table.countsByTarget(scope).keySet().stream()
        .noneMatch(template -> needsNewKey(farm, (HttpSession) template))) {
      return;
    }
    for (SessionRecord record : table.records(scope)) {
      HttpSession session = (HttpSession) record;
      HttpSession placed =
          farm.isSessionKeyUpToDate(session.key()) ? null : farm.place(session).session();
      HttpSession moved = placed == null ? null : farm.labelled(placed).orElse(null);
      if (placed == null || moved == null) {
        continue;
      }
      HttpSession known = (HttpSession) table.get(moved.key());
      boolean alreadyReplicated = known != null && known.lastAccessMs() >= moved.lastAccessMs();
      synchronized (this) {
        if (state != PublisherState.REPORTING
            || !tryMoveReplicatedSessionToNewKey(session, placed, moved, alreadyReplicated)) {
          return;
        }
      }
    }
  }

  /**
   * Submits for replication each of Pound's sessions that is missing or older in the replicated
   * state. Deletes nothing.
   *
   * <p>The sessions come from ssyncd's local copy of Pound's sessions.
   *
   * @param minDumpSequenceNumber the sequence number of a session dump. Sessions that Pound last
   *     reported before that dump are skipped, because Pound may have deleted them. If they still
   *     exist, they are replicated when Pound next reports them.
   */
  private void publishNewerLocalSessions(PoundKeyScheme keyScheme, long minDumpSequenceNumber) {
    long run;
    Intake to;
    synchronized (this) {
      to = intake;
      if (to == null || (state != PublisherState.WAITING && state != PublisherState.REPORTING)) {
        return;
      }
      // Enable the publishing of live session events before comparing Pound's sessions with the
      // replicated state, so that no change during the comparison is missed.
      publishedKeyScheme = keyScheme;
      state = PublisherState.REPORTING;
      run = runId;
    }
    // First move the replicated sessions whose keys have an outdated service ID to their new keys.
    // If this ran after the loop below, a moved session could overwrite a newer version that the
    // loop had just published.
    migrateSessionKeysToCurrentStableIds();
    TableView table = to.table();
    for (HttpKey key : link.mirror().keys()) {
      HttpSession known = keyScheme.findReplicatedSession(table, key);
      HttpSession found = known == null ? link.mirror().get(key) : null;
      boolean leftover =
          found != null
              && keyScheme
                  .toReplicatedSession(found)
                  .filter(table::isStaleCopyOfDeletedRecord)
                  .isPresent();
      synchronized (this) {
        if (runId != run || state != PublisherState.REPORTING) {
          return;
        }
        Mirrored session = link.mirror().find(key);
        if (session == null) {
          continue; // Skip the session, because Pound has deleted it since this loop started.
        }
        if (session.dumpSequenceNumberWhenReported() < minDumpSequenceNumber) {
          // Pound's latest dump lacked this session, so Pound may have deleted it. Do not publish
          // it now. Forget which version was last submitted for replication, so that Pound's next
          // event for the session is always published.
          session.setLastSubmittedVersion(null);
        } else {
          publishIfNewerThanReplicated(session, known, leftover && session.session().equals(found));
          // The reader updates the mirror before it takes the lock. It would throttle a use of this
          // moment against the version that the cluster has deleted.
          Mirrored latest = leftover ? link.mirror().find(key) : null;
          if (latest != null
              && latest.session().lastAccessMs() > session.session().lastAccessMs()) {
            publishIfNewerThanReplicated(latest, null, /* deletedByCluster= */ false);
          }
        }
      }
    }
  }

  /**
   * Submits delayed session deletions for replication once their delay has elapsed, and stops
   * tracking committed deletions. The worker thread must call this method a few times per second.
   */
  public void tick() {
    requestSessionRewriteIfClockJumped();
    refreshSessionKeySchemeOnStandby();
    resyncIfSessionKeyFormatChanged();
    Intake to = activeIngestQueueOrNull();
    if (to == null) {
      return;
    }
    List<HttpKey> unconfirmed;
    PoundKeyScheme keyScheme;
    synchronized (this) {
      delayedDeletes
          .keysDueForDeletion(config.clock().steadyMillis())
          .forEach(this::publishDeletion);
      keyScheme = publishedKeyScheme;
      unconfirmed = delayedDeletes.submittedButUncommittedKeys();
    }
    TableView table = to.table();
    for (HttpKey key : unconfirmed) {
      if (keyScheme.toReplicatedKey(key).map(table::get).isEmpty()) {
        synchronized (this) {
          delayedDeletes.forgetCommittedDeletion(key);
        }
      }
    }
  }

  /**
   * Requests that all replicated sessions be written to this leader's Pound again if the wall clock
   * has stepped far forward. Pound would otherwise expire the sessions early. The request is made
   * once per clock step, and uses the same procedure that restores sessions after a Pound restart.
   */
  private void requestSessionRewriteIfClockJumped() {
    if (!link.timestampConverter().needsSessionRewriteAfterClockStep()) {
      rewriteRequestedAtError = OptionalLong.empty();
      return;
    }
    OptionalLong error = OptionalLong.of(link.timestampConverter().clockOffsetMs());
    Intake to = error.equals(rewriteRequestedAtError) ? null : activeIngestQueueOrNull();
    if (to == null) {
      return;
    }
    rewriteRequestedAtError = error;
    synchronized (this) {
      if (intake == null) {
        return;
      }
      onPoundRestarted();
    }
    log.warn(
        "Farm {}: this host's clock stepped forward, so Pound would expire its sessions early."
            + " Rewriting them from the replicated state.",
        config.farm());
    to.replaced();
  }

  /**
   * Compares all of Pound's sessions with the replicated state again if the format of session keys
   * has changed. Keys identify a service either by its position in pound.cfg, or by an ID that
   * survives reordering of that file. ssyncd switches to IDs once it knows which configuration
   * Pound has loaded.
   */
  private void resyncIfSessionKeyFormatChanged() {
    PoundKeyScheme now = selectKeyScheme();
    boolean changed;
    synchronized (this) {
      changed = state == PublisherState.REPORTING && !publishedKeyScheme.equals(now);
    }
    if (changed) {
      publishNewerLocalSessions();
    }
  }

  /**
   * Proposes the deletion of sessions that have outlived their TTL and that no Pound has deleted.
   * Must be called on the worker thread.
   */
  public void expire() {
    Intake to = activeIngestQueueOrNull();
    if (to == null) {
      return;
    }
    ExpiredPoundSessionSweep sweep =
        new ExpiredPoundSessionSweep(link.farm(), link.mirror(), config);
    Set<HttpKey> expiredKeys = sweep.findExpiredKeys(to.table());
    if (sweep.countSessionsKeptDueToClockJump() > 0) {
      log.info(
          "Farm {}: postponed the expiry of {} sessions. This host's clock stepped forward, so they"
              + " may be younger than they appear.",
          config.farm(),
          sweep.countSessionsKeptDueToClockJump());
    }
    for (HttpKey key : expiredKeys) {
      synchronized (this) {
        if (state != PublisherState.REPORTING) {
          return;
        }
        if (sweep.isExpiredOrAbsentInLocalPound(key)) {
          publishExpiry(key, sweep.toPoundKey(key));
        }
      }
    }
    migrateSessionKeysToCurrentStableIds();
  }

  /**
   * Returns the ingest queue, through which changes are submitted to the Raft log. Returns null if
   * this source is not replicating, or if Pound is disconnected or sends no session events. Without
   * events, ssyncd cannot tell which sessions are in use, so it must not delete or expire any.
   */
  private @Nullable Intake activeIngestQueueOrNull() {
    Dump dump = link.lastDump();
    if (dump == null || dump.liveness() == Dump.Liveness.DEAF) {
      return null;
    }
    synchronized (this) {
      return state == PublisherState.REPORTING ? intake : null;
    }
  }

  // The status and counter accessors of this class may be called from any thread.

  @Override
  public SourceStatus status() {
    return link.status();
  }

  @Override
  public boolean isDeaf() {
    Dump dump = link.lastDump();
    return dump != null && dump.liveness() == Dump.Liveness.DEAF;
  }

  @Override
  public long traffic() {
    return link.frameHandler().sessionAddOrUpdateEventCount();
  }

  /**
   * Returns whether this source currently submits Pound's session changes for replication. It does
   * so only after it has been started and has read Pound's sessions.
   */
  public synchronized boolean reporting() {
    return state == PublisherState.REPORTING;
  }

  /**
   * Returns how many session reports from Pound were left "untold", that is, not replicated. Such a
   * report has an unknown service or backend, or belongs to a service outside any listener.
   */
  public synchronized long untold() {
    return unknownServiceCount + link.frameHandler().ignoredGlobalServiceEventCount();
  }

  /** Returns the number of deletions that are delayed or uncommitted, which tests wait for. */
  public synchronized int pendingDeletionCount() {
    return delayedDeletes.size();
  }

  /** Handles the connection and session events from Pound. */
  private final class PoundEventListener implements PoundLinkListener {
    @Override
    public void onNewerSessionKept(HttpKey key) {
      synchronized (PoundSource.this) {
        Mirrored session = link.mirror().find(key);
        if (standby != null && session != null) {
          standby.submitThrottledUse(session);
        }
      }
    }

    @Override
    public void onConnected(PeerProcess process) {
      boolean unused = verifyCanPublishSessionsFrom(process);
      link.later(PoundSource.this::refreshSessionKeySchemeOnStandby);
    }

    @Override
    public void onSessionReportedByPound(Mirrored session, boolean dumping) {
      synchronized (PoundSource.this) {
        if (!onSessionAddedOrUpdated(session, dumping) && standby != null) {
          standby.onSessionReportedByPound(session, dumping);
        }
      }
    }

    @Override
    public void onSessionDeleted(HttpKey key, @Nullable Mirrored last) {
      synchronized (PoundSource.this) {
        if (publishOrDelayDeletion(key, last)) {
          deletes.cancelPendingDeletionsIfServiceEmptied(key);
        }
        if (standby != null && last != null) {
          standby.onSessionDeleted(last.session());
        }
      }
    }

    @Override
    public void onDumpComplete(Dump dump, List<Mirrored> absent) {
      publishNewerLocalSessions();
      synchronized (PoundSource.this) {
        onSessionsMissingFromDump(absent);
      }
    }
  }

  private static boolean needsNewKey(PoundFarm farm, HttpSession session) {
    HttpSession placed =
        farm.isSessionKeyUpToDate(session.key()) ? null : farm.place(session).session();
    return placed != null && farm.labelled(placed).isPresent();
  }

  // ---- Publishing to the ingest queue; the caller must hold the lock ----

  private enum PublisherState {
    /** The source is stopped, so no session changes are published. */
    STOPPED,
    /** Publishing is paused until Pound has sent a dump of all its sessions. */
    WAITING,
    /** Each session change is published. */
    REPORTING,
    /** The ingest queue was full. Nothing is published until it has space again. */
    OVERFLOWED,
    /**
     * Pound was restarted and has lost its sessions. No changes are published until the source is
     * started again.
     */
    REPLACED
  }

  /**
   * Restarts or stops the publishing of session changes.
   *
   * @param ingestQueue the ingest queue to publish to, or null to stop
   */
  private void resetPublishing(@Nullable Intake ingestQueue) {
    runId++;
    intake = ingestQueue;
    state = ingestQueue == null ? PublisherState.STOPPED : PublisherState.WAITING;
    delayedDeletes.clear();
  }

  /** Suspends publishing because Pound was restarted. */
  private void onPoundRestarted() {
    state = PublisherState.REPLACED;
    delayedDeletes.clear();
  }

  /**
   * Publishes a session from the local Pound if it is newer than the replicated version.
   *
   * <p>A session that the cluster has already deleted is skipped until it next changes.
   *
   * @param replicatedVersion the replicated version, or null if there is none
   * @param deletedByCluster whether the cluster has deleted the session although Pound still holds
   *     it; see {@link io.ssyncd.table.TableView#isStaleCopyOfDeletedRecord}
   */
  private void publishIfNewerThanReplicated(
      Mirrored session, @Nullable HttpSession replicatedVersion, boolean deletedByCluster) {
    HttpSession now = session.session();
    if (deletedByCluster) {
      session.setVersionExcludedFromReplication(now);
    }
    boolean newer =
        replicatedVersion == null || now.lastAccessMs() > replicatedVersion.lastAccessMs();
    if (!newer || now.equals(session.versionExcludedFromReplication())) {
      session.setLastSubmittedVersion(replicatedVersion);
    } else if (!link.farm().isExpired(now, config.clock())) {
      publishSession(session);
    }
  }

  /**
   * Handles a new or updated session that Pound reported. The session is published unless its
   * updates are rate-limited or publishing is suspended.
   *
   * @param duringSessionDump whether Pound is sending a dump of all its sessions, so that the
   *     report may not be a live event
   * @return false if the session was deferred until all of Pound's sessions are next compared with
   *     the replicated state. A deferred session is not published if this member loses leadership
   *     first.
   */
  private boolean onSessionAddedOrUpdated(Mirrored session, boolean duringSessionDump) {
    delayedDeletes.cancelDeletionIfPending(session.session().key());
    if (state != PublisherState.REPORTING) {
      return state == PublisherState.OVERFLOWED;
    }
    // Pound is sending a dump, and no version of this session is known to have been replicated. Do
    // not publish the session yet, because the cluster may hold a newer version. After the dump,
    // all of Pound's sessions are compared with the replicated state.
    if (duringSessionDump && session.lastSubmittedVersion() == null) {
      return false;
    }
    if (shouldPublish(session, duringSessionDump)) {
      publishSession(session);
    }
    return true;
  }

  private boolean shouldPublish(Mirrored session, boolean duringSessionDump) {
    HttpSession before = session.lastSubmittedVersion();
    HttpSession now = session.session();
    if (before == null) {
      return true;
    }
    long moved = now.lastAccessMs() - before.lastAccessMs();
    if (before.backend() != now.backend()) {
      // The session now has a different backend than its last replicated version. If Pound reported
      // this as a live event, always publish it. If the session comes from a dump of all sessions,
      // publish it only if its last-access time is later. Equal times do not show which version is
      // newer, because their resolution is one second.
      return !duringSessionDump || moved > 0;
    }
    long interval = config.thinning().intervalMs(link.farm().ttlMs(now.key()));
    // Throttle updates: publish only if the last-access time is at least one interval later than in
    // the version last submitted. Outside a session dump, a time that is at least one interval
    // earlier counts too, because the submitted time may have come from a clock that was ahead.
    return moved >= interval || !duringSessionDump && moved <= -interval;
  }

  private void onSessionsMissingFromDump(Collection<Mirrored> sessions) {
    List<Mirrored> early =
        sessions.stream()
            .filter(session -> publishOrDelayDeletion(session.session().key(), session))
            .toList();
    early.forEach(
        session -> deletes.cancelPendingDeletionsIfServiceEmptied(session.session().key()));
  }

  /**
   * Handles a session that Pound deleted. The deletion is either published now or delayed, as
   * {@link PoundDeletionPolicy} decides.
   *
   * <p>Does nothing if replication is stopped, Pound was restarted, or Pound has re-created the
   * session.
   *
   * @return true if the deletion was delayed
   */
  private boolean publishOrDelayDeletion(HttpKey key, @Nullable Mirrored lastKnownSession) {
    if (intake == null || state == PublisherState.REPLACED || link.mirror().containsSession(key)) {
      return false;
    }
    if (deletes.onSessionDeletedByPound(
        key, lastKnownSession == null ? null : lastKnownSession.session())) {
      publishDeletion(key);
      return false;
    }
    return true;
  }

  /**
   * Submits the deletion of an expired session for replication. Does nothing if Pound has already
   * deleted the session and that deletion is not yet committed.
   *
   * @param localPoundKey the session's key in the local Pound, or null if the local Pound has no
   *     matching service
   */
  private void publishExpiry(HttpKey keyInReplicatedState, @Nullable HttpKey localPoundKey) {
    if (localPoundKey == null || !delayedDeletes.hasUncommittedDeletion(localPoundKey)) {
      offerToIngestQueue(new Mutation.Delete(keyInReplicatedState));
    }
  }

  /**
   * Moves a replicated session to a new key, by publishing it under the new key and deleting the
   * old key.
   *
   * <p>If an update of the session was submitted but is not yet committed, the updated version is
   * moved. If its deletion was submitted, the old key is deleted and nothing is published under the
   * new key. A deletion that {@link PoundDeletionPolicy} is still delaying does not prevent the
   * move.
   *
   * @param sessionInLocalPound the session to move, with the service and backend indexes of the
   *     local Pound
   * @param alreadyReplicated whether the replicated state already has an equally recent or newer
   *     session under the new key
   * @return false if the ingest queue is full
   */
  private boolean tryMoveReplicatedSessionToNewKey(
      HttpSession sessionWithOldKey,
      HttpSession sessionInLocalPound,
      HttpSession sessionWithNewKey,
      boolean alreadyReplicated) {
    Mirrored mirrored = link.mirror().find(sessionInLocalPound.key());
    HttpSession lastReplicated = mirrored == null ? null : mirrored.lastSubmittedVersion();
    HttpSession newest =
        lastReplicated != null && isLocalSessionOutdated(lastReplicated, sessionInLocalPound)
            ? publishedKeyScheme.toReplicatedSession(lastReplicated).orElse(sessionWithNewKey)
            : sessionWithNewKey;
    boolean done =
        alreadyReplicated || delayedDeletes.isDeletionSubmittedToCluster(sessionInLocalPound.key());
    return (done || offerToIngestQueue(new Mutation.Put(newest)))
        && offerToIngestQueue(new Mutation.Delete(sessionWithOldKey.key()));
  }

  private static boolean isLocalSessionOutdated(HttpSession lastReplicated, HttpSession local) {
    long ahead = lastReplicated.lastAccessMs() - local.lastAccessMs();
    return ahead > 0 || ahead == 0 && lastReplicated.backend() != local.backend();
  }

  private void publishSession(Mirrored session) {
    HttpSession now = session.session();
    PoundTimestampConverter time = link.timestampConverter();
    HttpSession replicatedForm =
        publishedKeyScheme
            .toReplicatedSession(time.capLastAccessAtCurrentTime(time.undoExpiryByClockStep(now)))
            .orElse(null);
    if (replicatedForm == null) {
      // Skip and count the session, because its service or backend is not in pound.cfg.
      unknownServiceCount++;
    } else if (offerToIngestQueue(new Mutation.Put(replicatedForm))) {
      session.setLastSubmittedVersion(now);
    }
  }

  private void publishDeletion(HttpKey key) {
    if (state != PublisherState.REPORTING) {
      return;
    }
    if (link.mirror().containsSession(key)) {
      delayedDeletes.cancelDeletionIfPending(key);
    } else {
      publishedKeyScheme
          .toReplicatedKey(key)
          .filter(replicatedKey -> offerToIngestQueue(new Mutation.Delete(replicatedKey)))
          .ifPresentOrElse(
              replicatedKey -> delayedDeletes.markDeletionSubmittedToCluster(key),
              () -> delayedDeletes.cancelDeletionIfPending(key));
    }
  }

  private boolean offerToIngestQueue(Mutation mutation) {
    if (intake == null) {
      return false;
    }
    if (intake.offer(mutation)) {
      return true;
    }
    state = PublisherState.OVERFLOWED;
    log.warn(
        "Farm {}: the queue of session changes waiting for the Raft log is full. A full resync will"
            + " follow when the queue drains.",
        config.farm());
    return false;
  }
}
