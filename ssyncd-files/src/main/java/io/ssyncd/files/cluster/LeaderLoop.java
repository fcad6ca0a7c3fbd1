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
final class LeaderLoop {
  /**
   * If this process was paused for this long, its knowledge of which members are unreachable is out
   * of date.
   */
  private static final Duration STOOD_STILL = Duration.ofSeconds(2);

  /**
   * Fast polling continues for this long after a rollout ends, because the members still report
   * their final state.
   */
  private static final Duration STAYS_BUSY = Duration.ofSeconds(2);

  private static final Duration TIDY_PAUSE = Duration.ofSeconds(10);

  /**
   * The interval of unconditional garbage collection. It removes contents that never became a
   * version, such as those of a failed check.
   */
  private static final Duration SWEEP_PAUSE = Duration.ofHours(1);

  private static final Logger log = LoggerFactory.getLogger(LeaderLoop.class);

  private final HostSets sets;
  private final Shared shared;
  private final ScheduledExecutorService loop;
  private final Map<String, LeaderSteps> steps = new HashMap<>();
  private final Set<String> proposing = new HashSet<>();
  private final AtomicBoolean turns = new AtomicBoolean();
  private long tickedNanos = System.nanoTime();
  private long openNanos = tickedNanos;
  private long tidiedNanos = tickedNanos;
  private long sweptNanos = tickedNanos - SWEEP_PAUSE.toNanos();
  private Set<Hash> known = Set.of();
  private Future<?> next = CompletableFuture.completedFuture(null);

  /** Creates the coordinator, which runs its tasks on {@code loop}. */
  LeaderLoop(HostSets sets, ScheduledExecutorService loop) {
    this.sets = sets;
    this.shared = sets.shared();
    this.loop = loop;
  }

  /**
   * Starts the loop, or runs it immediately after a version has changed. Never blocks, and may be
   * called from any thread.
   */
  void turnSoon() {
    if (!turns.getAndSet(true)) {
      run(this::turn);
    }
  }

  /**
   * Schedules an immediate check of whether a rollout can advance. May be called from any thread.
   */
  void soon() {
    run(this::decide);
  }

  private void turn() {
    turns.set(false);
    next.cancel(false);
    guarded(this::tick);
    if (isOpen()) {
      openNanos = System.nanoTime();
    }
    boolean busy = System.nanoTime() - openNanos < STAYS_BUSY.toNanos();
    Duration pause = busy ? shared.tuning().tick() : shared.tuning().look();
    try {
      next = loop.schedule(this::turn, pause.toMillis(), TimeUnit.MILLISECONDS);
    } catch (RejectedExecutionException e) {
      log.debug("File set coordination stops because the daemon is stopping.", e);
    }
  }

  private boolean isOpen() {
    return shared.table().all().values().stream().anyMatch(versions -> versions.open() != null);
  }

  private void run(Runnable task) {
    try {
      loop.execute(() -> guarded(task));
    } catch (RejectedExecutionException e) {
      log.debug("File set coordination stops because the daemon is stopping.", e);
    }
  }

  private static void guarded(Runnable task) {
    try {
      task.run();
    } catch (RuntimeException e) {
      log.error("Unexpected error while the leader was coordinating file sets.", e);
    }
  }

  private void tick() {
    long now = System.nanoTime();
    boolean leads = shared.link().leads();
    if (!leads) {
      steps.clear();
    }
    if (!leads || now - tickedNanos > STOOD_STILL.toNanos()) {
      sets.peers().forgive();
    }
    tickedNanos = now;
    sets.peers().poll(leads && isOpen());
    decide();
    if (now - tidiedNanos > TIDY_PAUSE.toNanos()) {
      tidiedNanos = now;
      tidy();
    }
  }

  private void decide() {
    if (shared.link().leads()) {
      shared.table().all().forEach(this::decide);
    }
  }

  private void decide(String name, Versions versions) {
    LocalSet own = sets.find(name);
    @Nullable FileSet set = own == null ? null : own.tree().set();
    Step step =
        proposing.contains(name)
            ? null
            : steps
                .computeIfAbsent(
                    name,
                    unused ->
                        new LeaderSteps(
                            name,
                            shared.tuning(),
                            sets.peers()::state,
                            (member, version) -> reload(member, name, version)))
                .next(versions, sets.peers().present(name, set), System.nanoTime());
    if (step != null) {
      log.info("{}", step);
      proposing.add(name);
      var unused =
          shared
              .link()
              .propose(step.encode())
              .whenComplete((committed, error) -> run(() -> proposed(name, error)));
    }
  }

  /**
   * Called when the proposal of a rollout step completes. If the commit is unconfirmed, the next
   * pass decides the step again.
   */
  private void proposed(String name, @Nullable Throwable error) {
    proposing.remove(name);
    if (error != null) {
      log.warn(
          "File set {}: the leader could not confirm that the Raft log entry for a version's next"
              + " rollout step was committed: {}",
          name,
          Shared.reason(error));
    }
  }

  private void reload(ClusterLink.Member member, String name, long version) {
    LocalSet own = sets.find(name);
    if (!member.self()) {
      var unused =
          shared
              .link()
              .ask(member.name(), Question.reload(name, version).encode())
              .exceptionally(
                  error -> {
                    log.debug(
                        "Could not send {} the request to reload file set {}.",
                        member.name(),
                        name,
                        error);
                    return new byte[0];
                  });
    } else if (own != null) {
      own.reload(version);
    }
  }

  /**
   * Deletes unreferenced contents after a version has been discarded, and once per hour. A read
   * barrier first ensures that the version table is up to date (Raft paper, section 8).
   */
  private void tidy() {
    Set<Hash> now = shared.contents().keptBy(shared.self());
    boolean sweeps = System.nanoTime() - sweptNanos >= SWEEP_PAUSE.toNanos();
    if (now.containsAll(known) && !sweeps) {
      known = now;
      return;
    }
    var unused =
        shared
            .link()
            .barrier()
            .thenAcceptAsync(index -> tidied(now), sets.disk())
            .exceptionally(
                error -> {
                  log.debug("Cleanup of unused file contents is postponed.", error);
                  return null;
                });
  }

  private void tidy(Set<Hash> now) {
    known = now;
    sweptNanos = System.nanoTime();
  }

  private void tidied(Set<Hash> now) {
    try {
      if (shared.contents().tidy(shared.self())) {
        run(() -> tidy(now));
      }
    } catch (IOException e) {
      log.warn("Cleanup of unused file contents failed and will be retried: {}", Shared.reason(e));
    }
  }
}
