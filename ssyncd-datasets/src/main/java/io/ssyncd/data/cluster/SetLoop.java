package io.ssyncd.data.cluster;

import io.ssyncd.data.DataDriver;
import io.ssyncd.data.DataException;
import io.ssyncd.data.DataException.Reason;
import io.ssyncd.data.Generation;
import io.ssyncd.data.Writers;
import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.WriteOrder;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Owns the thread of one dataset on a balancer. Only this thread changes the dataset on disk. It
 * alternates between regular replication steps and queued requests, so the two never overlap.
 *
 * <p>{@link DatasetLeader}, {@link DatasetStandby} and {@link SnapshotOffers} do the work on this
 * thread. Other threads read the outcome from {@link LocalDatasetState}.
 */
final class SetLoop {
  private static final Logger log = LoggerFactory.getLogger(SetLoop.class);
  private static final Duration RETRY = Duration.ofMillis(500);
  private static final Duration RETRY_MOST = Duration.ofSeconds(10);
  private static final Duration IDLE = Duration.ofMinutes(1);
  private static final int MOST_WAITING = 256;

  final Follower follower;
  final LongAdder failures = new LongAdder();
  private final String name;
  private final Cluster cluster;
  private final LocalSet local;
  private final LocalDatasetState state = new LocalDatasetState();
  private final DatasetLeader leader;
  private final DatasetStandby standby;
  private final SnapshotOffers offers;
  private final DatasetReadiness readiness;
  private final Thread thread;
  private final BlockingQueue<FutureTask<?>> waiting = new ArrayBlockingQueue<>(MOST_WAITING);
  private final AtomicBoolean due = new AtomicBoolean(true);
  private volatile boolean ending;

  private final Backoff retry = new Backoff(RETRY, RETRY_MOST);

  SetLoop(Cluster cluster, LocalSet local, Writers writers) {
    this.name = local.name;
    this.cluster = cluster;
    this.local = local;
    this.follower = new Follower(cluster, local);
    this.leader = new DatasetLeader(cluster, local, follower, writers, state);
    this.standby = new DatasetStandby(cluster, local, follower, leader, state);
    this.offers = new SnapshotOffers(cluster, local, leader, state);
    this.readiness = new DatasetReadiness(cluster, follower, state);
    this.thread = Threads.newDaemon("data-" + name, this::run);
  }

  // ---- Methods that any thread may call ----

  void begin() {
    thread.start();
  }

  /** Schedules a replication cycle as soon as possible. */
  void wake() {
    if (!due.getAndSet(true)) {
      var unused = submit(() -> name);
    }
  }

  /**
   * Called when this member becomes the leader. The future completes when the dataset is live here,
   * or immediately if its replication has not been started.
   */
  CompletableFuture<Void> promoted(long epoch, WriteOrder.Fence fence) {
    CompletableFuture<Void> ready = leader.beginTerm(epoch, fence);
    wake();
    return ready;
  }

  Notice.State state() {
    return state.summary();
  }

  /** Returns the failure of the last replication cycle, or null if it succeeded. */
  @Nullable Exception failure() {
    return state.failure;
  }

  DataDriver.Facts facts() {
    return state.facts;
  }

  /**
   * Returns whether the dataset could go live on this member with current data, as of the last
   * replication cycle.
   *
   * @param incomplete whether the live dataset has nested mounts or subvolumes that are not
   *     replicated
   */
  Readiness readiness(Catalogue catalogue, boolean incomplete) {
    return readiness.evaluate(catalogue, incomplete);
  }

  /**
   * Called when the dataset is live on the current leader. This member may then try to go live
   * again.
   */
  void served() {
    state.takeoverFailed = false;
  }

  /**
   * Returns whether the dataset was live on this member and no newer leader has requested its
   * release yet.
   */
  boolean isAwaited() {
    Catalogue catalogue = cluster.catalogue(name);
    return catalogue != null
        && catalogue.live().equals(cluster.self)
        && state.releasedToEpoch <= catalogue.epoch();
  }

  Future<Generation> start(boolean force) {
    return submit(() -> leader.start(force, this::wake));
  }

  Future<SnapshotResult> snapshot() {
    return submit(leader::forceSnapshot);
  }

  Future<Generation> pull() {
    return submit(() -> standby.forcePull(this::wake));
  }

  Future<List<String>> drop(String aside, boolean dryRun) {
    return submit(
        () -> {
          List<String> gone = local.disk.drop(aside, dryRun);
          state.facts = local.disk.facts();
          return gone;
        });
  }

  /** Queues {@link SnapshotOffers#offer}. */
  Future<Optional<Offered>> offer(
      String member, @Nullable Generation holds, @Nullable Generation wish) {
    return submit(() -> offers.offer(member, holds, wish));
  }

  /** Queues {@link SnapshotOffers#release}. */
  Future<Optional<Offered>> release(long epoch, Catalogue catalogue) {
    return submit(() -> offers.release(epoch, catalogue));
  }

  /** Stops the periodic replication cycles. Requests from other members are still served. */
  void end() {
    ending = true;
    follower.cancel(Long.MAX_VALUE);
  }

  void close() {
    thread.interrupt();
    waiting.forEach(task -> task.cancel(false));
  }

  private <T> Future<T> submit(Callable<T> work) {
    FutureTask<T> task = new FutureTask<>(work);
    return waiting.offer(task)
        ? task
        : CompletableFuture.failedFuture(
            new IOException(MOST_WAITING + " requests are already pending for dataset " + name));
  }

  // ---- Methods that run on the dataset's thread ----

  private void run() {
    long nextNanos = System.nanoTime();
    try {
      while (true) {
        if (due.getAndSet(false) || System.nanoTime() - nextNanos >= 0) {
          local.disk.beginStep();
          Duration pause = ending ? IDLE : turn();
          nextNanos = System.nanoTime() + pause.toNanos();
        }
        FutureTask<?> task = waiting.poll(nextNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
        if (task != null) {
          local.disk.beginStep();
          task.run();
        }
      }
    } catch (InterruptedException e) {
      log.debug("Dataset {}: replication has stopped.", name);
    }
  }

  /** Runs one replication cycle, and returns the delay until the next one. */
  private Duration turn() {
    long epoch = cluster.epoch();
    long began = System.nanoTime();
    try {
      Duration pause = step();
      state.failure = null;
      retry.reset();
      return pause;
    } catch (IOException | RuntimeException e) {
      if (ending || epoch != cluster.epoch()) {
        log.debug(
            "Dataset {}: a leader change or shutdown interrupted the current operation.", name, e);
        return RETRY;
      }
      Exception before = state.failure;
      if (before == null || !Objects.equals(before.getMessage(), e.getMessage())) {
        log.warn("Dataset {}: {}", name, e.getMessage(), e instanceof IOException ? null : e);
      }
      state.failure = e;
      failures.increment();
      retry.increase();
      // Wait longer after a full disk, because space is freed slowly and each retry would fill the
      // disk again.
      return DataException.reasonOf(e) == Reason.FULL
          ? RETRY_MOST.plusNanos(System.nanoTime() - began)
          : retry.current();
    }
  }

  private Duration step() throws IOException {
    if (cluster.catalogue(name) == null) {
      local.disk.check();
      return IDLE;
    }
    try {
      cluster.catchUp();
    } catch (IOException e) {
      log.debug(
          "Dataset {}: replication is paused until there is a quorum.",
          name,
          e); // The missing quorum already has its own warning.
      return RETRY;
    }
    look();
    DatasetLeader.Term now = leader.activeTerm();
    try {
      if (now != null) {
        long began = System.nanoTime();
        leader.commitSnapshot(now, SyncMode.ROUTINE);
        // Followers expect one commit per interval. Even a slow disk gets a pause of a quarter of
        // the interval.
        Duration every = cluster.config.every();
        return Collections.max(
            List.of(every.minusNanos(System.nanoTime() - began), every.dividedBy(4)));
      }
      Generation holds = standby.sync(SyncMode.ROUTINE);
      if (holds != null) {
        state.hasData = true;
      }
      return cluster.link.leads()
              || (holds != null && cluster.started(name).newest().isAfter(holds))
          ? RETRY
          : IDLE;
    } finally {
      state.facts = local.disk.facts();
    }
  }

  private void look() throws IOException {
    Catalogue catalogue = cluster.started(name);
    try {
      // An idle standby runs no other command that would reveal a missing program or disk.
      if (state.liveEpoch == 0 || state.failure != null) {
        local.disk.check();
      }
      local.disk.recover(catalogue.epoch());
      // If an operator replaced the dataset while it was live, stay leader and wait for "ssyncdctl
      // data start --force".
      String id = catalogue.live().equals(cluster.self) ? local.disk.liveId() : null;
      state.hasData =
          (id != null && (catalogue.epoch() == cluster.epoch() || id.equals(catalogue.liveId())))
              || local.whole(catalogue) != null;
    } catch (IOException e) {
      state.hasData = false;
      state.liveEpoch = 0;
      throw e;
    } finally {
      state.inspected = true;
    }
  }
}
