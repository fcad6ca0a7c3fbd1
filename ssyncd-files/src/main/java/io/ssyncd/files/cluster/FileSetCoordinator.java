package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSet;
import io.ssyncd.files.Hash;
import io.ssyncd.node.ClusterLink;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The periodic background task for file sets, which runs more often during a rollout. It polls the
 * other members' states, advances rollouts while this member is the leader, and deletes
 * unreferenced file contents.
 */
final class FileSetCoordinator {
  /**
   * If the periodic task has not run for this long, the process was probably paused. The timers
   * that detect unreachable members are then restarted.
   */
  private static final Duration PROCESS_PAUSE_THRESHOLD = Duration.ofSeconds(2);

  /**
   * The members are still polled at the fast rollout rate for this long after a rollout ends,
   * because their file set states are still changing.
   */
  private static final Duration FAST_POLL_LINGER = Duration.ofSeconds(2);

  private static final Duration GC_CHECK_INTERVAL = Duration.ofSeconds(10);

  /**
   * The interval of unconditional garbage collection. It removes contents that never became a
   * version, such as those of a failed check.
   */
  private static final Duration FULL_GC_INTERVAL = Duration.ofHours(1);

  private static final Logger log = LoggerFactory.getLogger(FileSetCoordinator.class);

  private final LocalFileSets sets;
  private final SharedFileSetDependencies context;
  private final ScheduledExecutorService loop;
  private final Map<String, FileSetRolloutPlanner> rolloutPlanners = new HashMap<>();
  private final Set<String> proposing = new HashSet<>();
  private final AtomicBoolean runScheduled = new AtomicBoolean();
  private long lastRunNanos = System.nanoTime();
  private long lastRolloutActivityNanos = lastRunNanos;
  private long lastGcCheckNanos = lastRunNanos;
  private long lastGcNanos = lastRunNanos - FULL_GC_INTERVAL.toNanos();
  private Set<Hash> retainedManifests = Set.of();
  private Future<?> next = CompletableFuture.completedFuture(null);

  FileSetCoordinator(LocalFileSets sets, ScheduledExecutorService loop) {
    this.sets = sets;
    this.context = sets.sharedDependencies();
    this.loop = loop;
  }

  /**
   * Runs the coordinator's periodic work as soon as possible. Call this at startup and whenever a
   * file set version changes. Never blocks, and may be called from any thread.
   */
  void triggerPeriodicWork() {
    if (!runScheduled.getAndSet(true)) {
      executeOnCoordinatorThread(this::runPeriodicWorkAndReschedule);
    }
  }

  /**
   * Schedules an immediate check of whether a rollout can advance. May be called from any thread.
   */
  void scheduleRolloutCheck() {
    executeOnCoordinatorThread(this::advanceAllRolloutsIfLeader);
  }

  private void runPeriodicWorkAndReschedule() {
    runScheduled.set(false);
    next.cancel(false);
    runLoggingErrors(this::runPeriodicWork);
    if (isRolloutInProgress()) {
      lastRolloutActivityNanos = System.nanoTime();
    }
    boolean busy = System.nanoTime() - lastRolloutActivityNanos < FAST_POLL_LINGER.toNanos();
    Duration pause =
        busy ? context.timings().rolloutPollInterval() : context.timings().pollInterval();
    try {
      next =
          loop.schedule(
              this::runPeriodicWorkAndReschedule, pause.toMillis(), TimeUnit.MILLISECONDS);
    } catch (RejectedExecutionException e) {
      log.debug("File set coordination stops because the daemon is stopping.", e);
    }
  }

  private boolean isRolloutInProgress() {
    return context.table().historiesByFileSet().values().stream()
        .anyMatch(versions -> versions.versionBeingRolledOut() != null);
  }

  private void executeOnCoordinatorThread(Runnable task) {
    try {
      loop.execute(() -> runLoggingErrors(task));
    } catch (RejectedExecutionException e) {
      log.debug("File set coordination stops because the daemon is stopping.", e);
    }
  }

  private static void runLoggingErrors(Runnable task) {
    try {
      task.run();
    } catch (RuntimeException e) {
      log.error("Unexpected error while the leader was coordinating file sets.", e);
    }
  }

  private void runPeriodicWork() {
    long now = System.nanoTime();
    boolean leads = context.link().leads();
    if (!leads) {
      rolloutPlanners.clear();
    }
    if (!leads || now - lastRunNanos > PROCESS_PAUSE_THRESHOLD.toNanos()) {
      sets.peerStates().resetMemberResponseTimeout();
    }
    lastRunNanos = now;
    sets.peerStates().exchangeStatesWithPeers(leads && isRolloutInProgress());
    advanceAllRolloutsIfLeader();
    if (now - lastGcCheckNanos > GC_CHECK_INTERVAL.toNanos()) {
      lastGcCheckNanos = now;
      collectGarbageIfDue();
    }
  }

  private void advanceAllRolloutsIfLeader() {
    if (context.link().leads()) {
      context
          .table()
          .historiesByFileSet()
          .keySet()
          .forEach(name -> advanceRollout(name, context.table().historyOf(name)));
    }
  }

  private void advanceRollout(String name, FileSetVersionHistory versions) {
    FileSetWorker own = sets.findWorker(name);
    @Nullable FileSet set = own == null ? null : own.localDirectory().fileSetConfig();
    FileSetLogEntry step =
        proposing.contains(name)
            ? null
            : rolloutPlanners
                .computeIfAbsent(
                    name,
                    unused ->
                        new FileSetRolloutPlanner(
                            name,
                            context.timings(),
                            sets.peerStates()::stateOf,
                            (member, version) -> askMemberToReloadService(member, name, version)))
                .decideNextRolloutStep(
                    versions,
                    sets.peerStates().membersRequiredForRollout(name, set),
                    System.nanoTime());
    if (step != null) {
      log.info("{}", step);
      proposing.add(name);
      var unused =
          context
              .link()
              .propose(step.encode())
              .whenComplete(
                  (committed, error) ->
                      executeOnCoordinatorThread(() -> onProposalComplete(name, error)));
    }
  }

  /**
   * Called when Raft has committed, or failed to confirm, the log entry for a rollout step. A
   * failure is only logged, because the coordinator's next periodic run decides the step again.
   */
  private void onProposalComplete(String fileSetName, @Nullable Throwable error) {
    proposing.remove(fileSetName);
    if (error != null) {
      log.warn(
          "File set {}: the leader could not confirm that the Raft log entry for a version's next"
              + " rollout step was committed: {}",
          fileSetName,
          SharedFileSetDependencies.errorMessage(error));
    }
  }

  private void askMemberToReloadService(
      ClusterLink.Member member, String fileSetName, long version) {
    FileSetWorker own = sets.findWorker(fileSetName);
    if (!member.self()) {
      var unused =
          context
              .link()
              .ask(
                  member.name(),
                  FileSetPeerRequest.createServiceReloadRequest(fileSetName, version).encode())
              .exceptionally(
                  error -> {
                    log.debug(
                        "Could not send {} the request to reload file set {}.",
                        member.name(),
                        fileSetName,
                        error);
                    return new byte[0];
                  });
    } else if (own != null) {
      own.requestReload(version);
    }
  }

  /**
   * Deletes the stored file contents that no retained version refers to. This is due after a
   * version has been discarded, and once per hour. It first waits until all committed log entries
   * are applied, so that the list of versions is up to date (Raft paper, section 8).
   */
  private void collectGarbageIfDue() {
    Set<Hash> now = context.contents().manifestsThatMemberMustKeep(context.self());
    boolean sweeps = System.nanoTime() - lastGcNanos >= FULL_GC_INTERVAL.toNanos();
    if (now.containsAll(retainedManifests) && !sweeps) {
      retainedManifests = now;
      return;
    }
    var unused =
        context
            .link()
            .barrier()
            .thenAcceptAsync(index -> collectGarbage(now), sets.diskExecutor())
            .exceptionally(
                error -> {
                  log.debug("Cleanup of unused file contents is postponed.", error);
                  return null;
                });
  }

  private void onGarbageCollectionFinished(Set<Hash> retainedManifestHashes) {
    retainedManifests = retainedManifestHashes;
    lastGcNanos = System.nanoTime();
  }

  private void collectGarbage(Set<Hash> retainedManifestHashes) {
    try {
      if (context.contents().collectGarbage(context.self())) {
        executeOnCoordinatorThread(() -> onGarbageCollectionFinished(retainedManifestHashes));
      }
    } catch (IOException e) {
      log.warn(
          "Cleanup of unused file contents failed and will be retried: {}",
          SharedFileSetDependencies.errorMessage(e));
    }
  }
}
