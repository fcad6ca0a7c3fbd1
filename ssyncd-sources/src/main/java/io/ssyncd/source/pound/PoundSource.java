package io.ssyncd.source.pound;

import io.ssyncd.node.Intake;
import io.ssyncd.node.SessionSource;
import io.ssyncd.node.StandbyIntake;
import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.polled.LocalRecordCreationTimes;
import io.ssyncd.table.TableView;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the sessions of one farm's Pound and submits them for replication. The source first
 * publishes the differences from the replicated state, and then each change. Last-access updates
 * are throttled, and deletions of unexpired sessions are delayed.
 *
 * <p>Three threads use this class: the node's event loop, the socket reader thread and a worker
 * thread. One lock guards all state, and is held for one session at a time. The reader thread never
 * queries the replicated state.
 */
public final class PoundSource implements SessionSource {
  private static final Logger log = LoggerFactory.getLogger(PoundSource.class);

  private final PoundLink link;
  private final Executor worker;
  private final Feed feed;
  private final Scope scope;
  private final PoundLinkConfig config;
  private final Object lock = new Object();
  private final PoundRestartDetector binding = new PoundRestartDetector();
  private final SessionChangePublisher publisher;
  private final LocalRecordCreationTimes created = new LocalRecordCreationTimes();

  /**
   * Publishes session changes while this member is a standby. When the member becomes leader, this
   * object keeps handling events until the leader's {@link #publisher} has started, so that no
   * event is lost.
   */
  private @Nullable StandbyPoundSessionCollector standby;

  /**
   * The wall clock's offset from cluster time at the last request to rewrite all sessions to Pound;
   * empty if no rewrite is needed. A rewrite is requested after a large forward step of the wall
   * clock. Remembering the offset prevents a second request for the same step. Only the worker
   * thread uses this field.
   */
  private OptionalLong rewriteRequestedAtError = OptionalLong.empty();

  /**
   * Creates a source in the stopped state.
   *
   * @param worker runs, one at a time, the tasks that must not run on the socket reader thread
   */
  public PoundSource(PoundLink link, Executor worker) {
    this.link = link;
    this.worker = worker;
    this.config = link.config();
    this.feed = Feed.farm(config.farm());
    this.scope = Scope.farm(config.farm());
    this.publisher = new SessionChangePublisher(link);
    link.setListener(new PoundEventListener());
  }

  @Override
  public Feed feed() {
    return feed;
  }

  @Override
  public void start(Intake to) {
    PoundConnection now = link.currentConnection();
    synchronized (lock) {
      publisher.resetPublishing(to);
      binding.chooseExpectedPoundProcess(now == null ? null : now.peer().process(), link.written());
    }
    runOnWorker(this::publishNewerLocalSessions);
  }

  @Override
  public void stop() {
    synchronized (lock) {
      publisher.resetPublishing(null);
      standby = null;
    }
  }

  /**
   * Returns whether a standby may replicate the sessions that clients use on its own Pound. Returns
   * false with the setting {@code http.adopt = never}, which restricts replication to client
   * activity on the leader.
   */
  @Override
  public boolean canReportLocalChangesAsFollower() {
    return config.adopt() != Adopt.NEVER;
  }

  @Override
  public void startReportingLocalChangesAsFollower(StandbyIntake to, long sinceMs) {
    StandbyPoundSessionCollector next =
        new StandbyPoundSessionCollector(
            link, to, sinceMs, selectKeyScheme(to.allMembersSupportPoundServiceLabels()), created);
    synchronized (lock) {
      publisher.resetPublishing(null);
      standby = next;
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

  /**
   * Chooses again how the session keys that this standby submits identify a Pound service: by a
   * stable ID, or by the service's position in pound.cfg. The choice depends on whether all members
   * support stable IDs. Runs on the worker thread, because the socket reader thread must not query
   * the cluster's state.
   */
  private void refreshSessionKeySchemeOnStandby() {
    StandbyPoundSessionCollector current;
    synchronized (lock) {
      current = standby;
    }
    if (current != null) {
      PoundKeyScheme now =
          selectKeyScheme(current.standbyIngestQueue().allMembersSupportPoundServiceLabels());
      synchronized (lock) {
        current.setKeyScheme(now);
      }
    }
  }

  @Override
  public void resync() {
    synchronized (lock) {
      publisher.onIngestQueueCapacityAvailable();
    }
    runOnWorker(this::publishNewerLocalSessions);
  }

  private void runOnWorker(Runnable task) {
    try {
      worker.execute(task);
    } catch (RejectedExecutionException e) {
      log.debug(
          "Farm {}: skipped a background task because the connection to Pound is closing.",
          config.farm(),
          e);
    }
  }

  /**
   * Returns whether this source may submit the sessions of the given Pound process for replication.
   * Returns false for a restarted Pound, which lacks the replicated sessions. The first call after
   * a restart also requests that those sessions be restored to the new process.
   */
  private boolean verifyCanPublishSessionsFrom(PeerProcess poundProcess) {
    Intake to;
    synchronized (lock) {
      to = publisher.currentIngestQueue();
      if (to == null
          || publisher.publishingState() == SessionChangePublisher.PublisherState.REPLACED) {
        return false;
      }
      if (binding.checkIsExpectedProcess(poundProcess)) {
        return true;
      }
      publisher.onPoundRestarted();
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
   * pound.cfg. Positions are used if some member does not support stable IDs, or if the
   * configuration that Pound loaded is unknown.
   *
   * <p>Positions work only if pound.cfg has the same order on all members. A member with a
   * different order rejects a session, because the backend at the session's position does not have
   * the address stored in the session.
   */
  private PoundKeyScheme selectKeyScheme() {
    Intake to;
    synchronized (lock) {
      to = publisher.currentIngestQueue();
    }
    return selectKeyScheme(to != null && to.readsLabels());
  }

  private PoundKeyScheme selectKeyScheme(boolean allMembersSupportStableIds) {
    PoundFarm running = link.farm().running();
    return running == null || !allMembersSupportStableIds
        ? new PoundKeyScheme.PositionBasedKeyScheme()
        : new PoundKeyScheme.StableIdKeyScheme(running);
  }

  /**
   * Moves each replicated session whose key has an outdated service ID to a key with the service's
   * current stable ID. Does nothing while keys identify services by their position in pound.cfg.
   */
  private void migrateSessionKeysToCurrentStableIds() {
    Intake to = activeIngestQueueOrNull();
    if (to == null) {
      return;
    }
    PoundKeyScheme keyScheme;
    synchronized (lock) {
      keyScheme = publisher.keyScheme();
    }
    if (keyScheme instanceof PoundKeyScheme.StableIdKeyScheme labels) {
      OutdatedSessionKeyUpdater.migrateToCurrentStableServiceIds(
          labels.farm(),
          to.table(),
          scope,
          (from, here, now, isKnown) -> {
            synchronized (lock) {
              return publisher.publishingState() == SessionChangePublisher.PublisherState.REPORTING
                  && publisher.tryMoveReplicatedSessionToNewKey(from, here, now, isKnown);
            }
          });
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
    Long run;
    Intake to;
    synchronized (lock) {
      // Enable the publishing of live session events before comparing Pound's sessions with the
      // replicated state, so that no change during the comparison is missed.
      run = publisher.startPublishingRun(keyScheme);
      to = publisher.currentIngestQueue();
    }
    if (run == null || to == null) {
      return;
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
      synchronized (lock) {
        if (!publisher.isPublishingRunActive(run)) {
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
          publisher.publishIfNewerThanReplicated(
              session, known, leftover && session.session().equals(found));
        }
      }
    }
    synchronized (lock) {
      if (publisher.isPublishingRunActive(run)) {
        publisher.onSessionComparisonFinished();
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
    synchronized (lock) {
      publisher.publishDueDeletions();
      keyScheme = publisher.keyScheme();
      unconfirmed = publisher.pendingDeletions().submittedButUncommittedKeys();
    }
    TableView table = to.table();
    for (HttpKey key : unconfirmed) {
      if (keyScheme.toReplicatedKey(key).map(table::get).isEmpty()) {
        synchronized (lock) {
          publisher.pendingDeletions().forgetCommittedDeletion(key);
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
    synchronized (lock) {
      if (publisher.currentIngestQueue() == null) {
        return;
      }
      publisher.onPoundRestarted();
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
   * survives reordering of that file. ssyncd switches to IDs once all members support them and it
   * knows which configuration Pound has loaded.
   */
  private void resyncIfSessionKeyFormatChanged() {
    PoundKeyScheme now = selectKeyScheme();
    boolean changed;
    synchronized (lock) {
      changed =
          publisher.publishingState() == SessionChangePublisher.PublisherState.REPORTING
              && !publisher.keyScheme().equals(now);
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
      synchronized (lock) {
        if (publisher.publishingState() != SessionChangePublisher.PublisherState.REPORTING) {
          return;
        }
        if (sweep.isExpiredOrAbsentInLocalPound(key)) {
          publisher.publishExpiry(key, sweep.toPoundKey(key));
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
    PoundConnection now = link.currentConnection();
    Dump dump = now == null ? null : now.lastDump();
    if (dump == null || dump.liveness() == Dump.Liveness.DEAF) {
      return null;
    }
    synchronized (lock) {
      return publisher.publishingState() == SessionChangePublisher.PublisherState.REPORTING
          ? publisher.currentIngestQueue()
          : null;
    }
  }

  // The status and counter accessors of this class may be called from any thread.

  @Override
  public SourceStatus status() {
    LinkStatus now = link.status();
    return new SourceStatus(now.connected(), now.events(), now.malformed(), now.warnings());
  }

  @Override
  public boolean isDeaf() {
    PoundConnection now = link.currentConnection();
    Dump dump = now == null ? null : now.lastDump();
    return dump != null && dump.liveness() == Dump.Liveness.DEAF;
  }

  @Override
  public long notAdopted() {
    synchronized (lock) {
      return publisher.skippedPreexistingSessionCount();
    }
  }

  @Override
  public long traffic() {
    return link.sessionAddOrUpdateEventCount();
  }

  /**
   * Returns whether this source currently submits Pound's session changes for replication. It does
   * so only after it has been started and has read Pound's sessions.
   */
  public boolean reporting() {
    synchronized (lock) {
      return publisher.publishingState() == SessionChangePublisher.PublisherState.REPORTING;
    }
  }

  /**
   * Returns how many session reports from Pound were left "untold", that is, not replicated. Such a
   * report has an unknown service or backend, or belongs to a service outside any listener.
   */
  public long untold() {
    synchronized (lock) {
      return publisher.unknownServiceOrBackendEventCount() + link.ignoredGlobalServiceEventCount();
    }
  }

  /** Returns the counters that are exported as metrics. */
  public SourceCounters counters() {
    synchronized (lock) {
      return publisher.counters();
    }
  }

  /** Handles the connection and session events from Pound. */
  private final class PoundEventListener implements PoundLinkListener {
    @Override
    public void onConnected(PeerProcess process) {
      boolean unused = verifyCanPublishSessionsFrom(process);
      runOnWorker(PoundSource.this::refreshSessionKeySchemeOnStandby);
    }

    @Override
    public void onSessionReportedByPound(Mirrored session, boolean dumping) {
      synchronized (lock) {
        if (!publisher.onSessionAddedOrUpdated(session, dumping) && standby != null) {
          standby.onSessionReportedByPound(session, dumping);
        }
      }
    }

    @Override
    public void onSessionDeleted(HttpKey key, @Nullable Mirrored last) {
      synchronized (lock) {
        publisher.onSessionDeleted(key, last);
        if (standby != null && last != null) {
          standby.onSessionDeleted(last.session());
        }
      }
    }

    @Override
    public void onDumpComplete(Dump dump, List<Mirrored> absent) {
      publishNewerLocalSessions();
      synchronized (lock) {
        publisher.onSessionsMissingFromDump(absent);
      }
    }
  }
}
