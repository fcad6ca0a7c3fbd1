package io.ssyncd.source.pound;

import io.ssyncd.node.Intake;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Mutation;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes Pound's session changes, which means that it adds them one at a time to the ingest
 * queue that feeds the Raft log. This class also tracks whether publishing is allowed, throttles
 * last-access updates and delays deletions. Not thread-safe; guarded by the lock of {@link
 * PoundSource}.
 */
final class SessionChangePublisher {
  private static final Logger log = LoggerFactory.getLogger(SessionChangePublisher.class);

  /** The publisher's lifecycle state. */
  enum PublisherState {
    /** The {@link PoundSource} is stopped, so no session changes are published. */
    STOPPED,
    /** Publishing is paused until Pound has sent a dump of all its sessions. */
    WAITING,
    /** Each session change is published. */
    REPORTING,
    /** The ingest queue was full. Nothing is published until it has space again. */
    OVERFLOWED,
    /**
     * Pound was restarted and has lost its sessions. No changes are published until the {@link
     * PoundSource} is started again.
     */
    REPLACED
  }

  private final PoundLink link;
  private final PoundLinkConfig config;
  private final PoundPendingDeletions delayedDeletes;
  private final PoundDeletionPolicy deletes;
  private @Nullable Intake intake;
  private @Nullable Intake lastIntake;
  private boolean skippingExistingSessions;
  private PublisherState state = PublisherState.STOPPED;
  private PoundKeyScheme keyScheme = new PoundKeyScheme.PositionBasedKeyScheme();
  private long runId;
  private long publishedCount;
  private long throttledCount;
  private long overflows;
  private long expired;
  private long notAdopted;
  private long unknownServiceCount;

  SessionChangePublisher(PoundLink link) {
    this.link = link;
    this.config = link.config();
    this.delayedDeletes = new PoundPendingDeletions(config.maxSessions());
    this.deletes = new PoundDeletionPolicy(link, delayedDeletes);
  }

  /**
   * Restarts or stops the publishing of session changes.
   *
   * <p>An ingest queue that differs from the previous one means that this member has just become
   * leader. The setting {@code http.adopt} then decides whether the sessions that Pound already
   * holds are replicated.
   *
   * @param ingestQueue the ingest queue to publish to, or null to stop
   */
  void resetPublishing(@Nullable Intake ingestQueue) {
    runId++;
    if (ingestQueue != null && ingestQueue != lastIntake) {
      skippingExistingSessions = config.adopt() == Adopt.NEVER;
      notAdopted = 0;
      lastIntake = ingestQueue;
    }
    intake = ingestQueue;
    state = ingestQueue == null ? PublisherState.STOPPED : PublisherState.WAITING;
    delayedDeletes.clear();
  }

  /** Suspends publishing because Pound was restarted. */
  void onPoundRestarted() {
    state = PublisherState.REPLACED;
    delayedDeletes.clear();
  }

  /**
   * Called when the ingest queue, which feeds the Raft log, has space again after an overflow. The
   * overflow may have dropped session deletions, so all uncommitted deletions are marked for
   * resubmission.
   */
  void onIngestQueueCapacityAvailable() {
    if (state == PublisherState.OVERFLOWED) {
      state = PublisherState.WAITING;
    }
    delayedDeletes.markSubmittedDeletionsForRetry();
  }

  /**
   * Starts submitting Pound's session changes for replication. Call this method before comparing
   * all of Pound's sessions with the replicated state, so that no change during the comparison is
   * missed.
   *
   * @param newKeyScheme converts Pound's session keys to the keys of replicated sessions
   * @return an ID with which {@link #isPublishingRunActive} detects that publishing was restarted
   *     or stopped. Null if publishing cannot start, because replication is stopped, the ingest
   *     queue is full or Pound was restarted.
   */
  @Nullable Long startPublishingRun(PoundKeyScheme newKeyScheme) {
    if (state != PublisherState.WAITING && state != PublisherState.REPORTING) {
      return null;
    }
    keyScheme = newKeyScheme;
    state = PublisherState.REPORTING;
    return runId;
  }

  /**
   * Returns how the keys of published sessions identify a service: by an ID that survives
   * reordering of pound.cfg, or by its position in that file.
   */
  PoundKeyScheme keyScheme() {
    return keyScheme;
  }

  /**
   * Returns whether the publishing that the caller started is still active. Returns false once
   * {@link #resetPublishing} has been called, even if publishing has started again since.
   *
   * @param expectedRunId the ID that {@link #startPublishingRun} returned to the caller
   */
  boolean isPublishingRunActive(long expectedRunId) {
    return runId == expectedRunId && state == PublisherState.REPORTING;
  }

  PublisherState publishingState() {
    return state;
  }

  @Nullable Intake currentIngestQueue() {
    return intake;
  }

  PoundPendingDeletions pendingDeletions() {
    return delayedDeletes;
  }

  /**
   * Publishes a session from the local Pound if it is newer than the replicated version.
   *
   * <p>These sessions are skipped until they next change:
   *
   * <ul>
   *   <li>With the setting {@code http.adopt = never}, sessions that Pound already held when this
   *       member became leader.
   *   <li>Sessions that the cluster has already deleted.
   * </ul>
   *
   * @param replicatedVersion the replicated version, or null if there is none
   * @param deletedByCluster whether the cluster has deleted the session although Pound still holds
   *     it; see {@link io.ssyncd.table.TableView#isStaleCopyOfDeletedRecord}
   */
  void publishIfNewerThanReplicated(
      Mirrored session, @Nullable HttpSession replicatedVersion, boolean deletedByCluster) {
    HttpSession now = session.session();
    if (deletedByCluster) {
      session.setVersionExcludedFromReplication(now);
    }
    boolean newer =
        replicatedVersion == null || now.lastAccessMs() > replicatedVersion.lastAccessMs();
    if (!newer) {
      session.setLastSubmittedVersion(replicatedVersion);
    } else if (!link.farm().isExpired(now, config.clock())) {
      publishUnlessExcluded(session, replicatedVersion);
    }
  }

  private void publishUnlessExcluded(Mirrored session, @Nullable HttpSession replicatedVersion) {
    if (skippingExistingSessions) {
      session.setVersionExcludedFromReplication(session.session());
      notAdopted++;
    }
    if (session.session().equals(session.versionExcludedFromReplication())) {
      session.setLastSubmittedVersion(replicatedVersion);
    } else {
      publishSession(session);
    }
  }

  /** Called after all of Pound's sessions have been compared with the replicated state. */
  void onSessionComparisonFinished() {
    if (skippingExistingSessions && notAdopted > 0) {
      log.warn(
          "Farm {}: Pound already had {} sessions when this member became leader. Because"
              + " http.adopt = never, each is replicated only when its client sends another"
              + " request.",
          config.farm(),
          notAdopted);
    }
    skippingExistingSessions = false;
  }

  /**
   * Returns how many existing sessions were skipped because of {@code http.adopt = never} when this
   * member became leader.
   */
  long skippedPreexistingSessionCount() {
    return intake == null ? 0 : notAdopted;
  }

  /**
   * Returns how many of Pound's session reports matched no service or backend in its configuration.
   */
  long unknownServiceOrBackendEventCount() {
    return unknownServiceCount;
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
  boolean onSessionAddedOrUpdated(Mirrored session, boolean duringSessionDump) {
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
    } else {
      throttledCount++;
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

  /** Handles Pound's report that it deleted a session. */
  void onSessionDeleted(HttpKey key, @Nullable Mirrored lastKnownSession) {
    if (publishOrDelayDeletion(key, lastKnownSession)) {
      deletes.cancelPendingDeletionsIfServiceEmptied(key);
    }
  }

  /** Handles sessions that a dump showed to be no longer in Pound. */
  void onSessionsMissingFromDump(Collection<Mirrored> sessions) {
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

  /** Publishes the delayed deletions that are now due. */
  void publishDueDeletions() {
    delayedDeletes.keysDueForDeletion(config.clock().steadyMillis()).forEach(this::publishDeletion);
  }

  /**
   * Submits the deletion of an expired session for replication. Does nothing if Pound has already
   * deleted the session and that deletion is not yet committed.
   *
   * @param localPoundKey the session's key in the local Pound, or null if the local Pound has no
   *     matching service
   */
  void publishExpiry(HttpKey keyInReplicatedState, @Nullable HttpKey localPoundKey) {
    if (localPoundKey == null || !delayedDeletes.hasUncommittedDeletion(localPoundKey)) {
      expired++;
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
  boolean tryMoveReplicatedSessionToNewKey(
      HttpSession sessionWithOldKey,
      HttpSession sessionInLocalPound,
      HttpSession sessionWithNewKey,
      boolean alreadyReplicated) {
    Mirrored mirrored = link.mirror().find(sessionInLocalPound.key());
    HttpSession lastReplicated = mirrored == null ? null : mirrored.lastSubmittedVersion();
    HttpSession newest =
        lastReplicated != null && isLocalSessionOutdated(lastReplicated, sessionInLocalPound)
            ? keyScheme.toReplicatedSession(lastReplicated).orElse(sessionWithNewKey)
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
    HttpSession replicatedForm =
        keyScheme
            .toReplicatedSession(link.timestampConverter().capLastAccessAtCurrentTime(now))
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
      keyScheme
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
      publishedCount++;
      return true;
    }
    overflows++;
    state = PublisherState.OVERFLOWED;
    log.warn(
        "Farm {}: the queue of session changes waiting for the Raft log is full. A full resync will"
            + " follow when the queue drains.",
        config.farm());
    return false;
  }

  SourceCounters counters() {
    return new SourceCounters(
        publishedCount,
        throttledCount,
        overflows,
        expired,
        delayedDeletes.size(),
        config.maxSessions(),
        delayedDeletes.droppedDeletionCount(),
        delayedDeletes.cancelledDeletionCount(),
        delayedDeletes.discardedDeletionCount());
  }
}
